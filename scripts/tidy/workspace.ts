/** The rules for one package (the table in docs/ARCHITECTURE.md). */
export interface PackageRule {
  /** Its folder, relative to the root of the repository. */
  readonly folder: string;
  readonly name: string;
  /** Whether it must compile without Node.js and without the DOM. */
  readonly pure: boolean;
  /** The packages of this repository that it may import. */
  readonly mayImport: readonly string[];
  /** The external packages that it may import; undefined for all those in its manifest. */
  readonly mayUse: readonly string[] | undefined;
}

const raft = ["core", "wire", "wal", "runtime"];

/** The packages, each after those that it may import. */
export const packageRules: readonly PackageRule[] = [
  pure("core", []),
  pure("wire", ["core"]),
  pure("wal", ["core", "wire"]),
  pure("runtime", ["core", "wire", "wal"]),
  pure("forming", raft),
  pure("typed", raft),
  pure("host", [...raft, "typed"]),
  pure("store", raft),
  pure("coordinate", [...raft, "store"]),
  pure("sim", [...raft, "typed", "host", "forming", "store", "coordinate"]),
  impure(
    "node",
    [...raft, "typed", "host", "forming", "store", "coordinate"],
    ["@opentelemetry/api", "bcryptjs", "croner"],
  ),
  impure("client", [...raft, "typed", "store", "coordinate", "node"], []),
  impure("etcd", [...raft, "store", "node"]),
  impure("server", [...raft, "typed", "host", "store", "coordinate", "node", "client"]),
  impure(
    "app",
    [...raft, "typed", "host", "forming", "store", "coordinate", "node", "client", "server"],
    [],
  ),
  impure("cli", [
    ...raft,
    "forming",
    "store",
    "coordinate",
    "sim",
    "node",
    "client",
    "etcd",
    "server",
  ]),
  impure("dashboard", ["core", "runtime", "host", "coordinate", "sim"]),
];

function pure(name: string, above: readonly string[]): PackageRule {
  return { ...impure(name, above, []), pure: true };
}

function impure(name: string, above: readonly string[], mayUse?: readonly string[]): PackageRule {
  const mayImport = above.map((other) => `@quorate/${other}`);
  return { folder: `packages/${name}`, name: `@quorate/${name}`, pure: false, mayImport, mayUse };
}

/** All names by which code in this repository imports other code from it. */
export const packageNames: readonly string[] = packageRules.map((rule) => rule.name);

/**
 * The rule for the package that contains `path`; undefined for bench, scripts and examples, which are free.
 */
export function packageOf(path: string): PackageRule | undefined {
  return packageRules.find((rule) => path.startsWith(`${rule.folder}/`));
}

/** The package in `specifier`, without the path in it: `@quorate/wal/testing` → `@quorate/wal`. */
export function packageNamed(specifier: string): string {
  const parts = specifier.split("/");
  return parts.slice(0, specifier.startsWith("@") ? 2 : 1).join("/");
}
