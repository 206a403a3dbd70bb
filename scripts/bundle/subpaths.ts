// What packages and fuzzers need beyond the published entries goes into an `internal.ts`. In this
// repository, that is what `@quorate/core`, `wire`, `wal`, `runtime` and `sim` mean, and
// `@quorate/client/internal` and so on for the others. A member of a published type that only our packages
// use has the doc tag "internal", and the bundle's declarations leave it out.
//
// `quorate` always means the bundle, and `@quorate/…` always means the source. So the benchmarks and the tests
// of conformance, which Node.js runs as users run their programs, import only `quorate`.

/** Something that users import. */
export interface Subpath {
  /** What follows `quorate/`; `index` for `quorate` itself. */
  readonly name: string;
  /** The file whose exports it has, from the root of the repository. */
  readonly source: string;
}

/** All that `exports` in the root's package.json has to list. */
export const subpaths: readonly Subpath[] = [
  { name: "index", source: "packages/app/src/index.ts" },
  { name: "core", source: "packages/app/src/core.ts" },
  { name: "client", source: "packages/client/src/index.ts" },
  { name: "connect", source: "packages/client/src/connect.ts" },
  { name: "sqlite", source: "packages/app/src/sqlite.ts" },
  { name: "server", source: "packages/server/src/index.ts" },
  { name: "etcd", source: "packages/etcd/src/index.ts" },
  { name: "sim", source: "packages/sim/src/index.ts" },
  { name: "testing", source: "packages/app/src/testing.ts" },
  { name: "wire", source: "packages/wire/src/index.ts" },
  { name: "wal", source: "packages/wal/src/index.ts" },
  { name: "runtime", source: "packages/runtime/src/index.ts" },
  { name: "wal/testing", source: "packages/wal/src/testing.ts" },
  { name: "runtime/testing", source: "packages/runtime/src/testing.ts" },
];

/** Files that are started, not imported, by their names in the bundle. */
export const programs: Readonly<Record<string, string>> = {
  main: "packages/cli/src/main.ts",
  "campaign-worker": "packages/cli/src/campaigns/campaign-worker.ts",
};

/** Programs that the bundle holds as text. */
export const workers: Readonly<Record<"password" | "sqlite" | "store" | "dashboard", string>> = {
  password: "packages/node/src/logins/password-worker.js",
  sqlite: "packages/app/src/sqlite/thread-main.ts",
  store: "packages/app/src/thread/main.ts",
  dashboard: "packages/dashboard/src/worker.ts",
};

/** How users write a subpath: `quorate/wal/testing`. */
export function specifierOf({ name }: Subpath): string {
  return name === "index" ? "quorate" : `quorate/${name}`;
}

/** The name of its files in the bundle, which is one flat folder: `wal-testing`. */
export function stemOf({ name }: Subpath): string {
  return name.replaceAll("/", "-");
}
