/** The rules for one package (the table in docs/ARCHITECTURE.md). */
export interface PackageRule {
  /** Its folder, relative to the root of the repository. */
  readonly folder: string;
  readonly name: string;
  /** Whether it must compile without Node.js and without the DOM. */
  readonly pure: boolean;
  /** The packages of this repository that it may import. */
  readonly mayImport: readonly string[];
  /** The beginnings of further paths that its tests may import. */
  readonly testsMayImport?: readonly string[];
  /** The external packages that it may import; undefined for all those in its manifest. */
  readonly mayUse: readonly string[] | undefined;
}

/** The packages, each after those that it may import. */
export const packageRules: readonly PackageRule[] = [
  {
    folder: "packages/core",
    name: "@quorate/core",
    pure: true,
    mayImport: [],
    mayUse: [],
  },
  {
    folder: "packages/wire",
    name: "@quorate/wire",
    pure: true,
    mayImport: ["@quorate/core"],
    mayUse: [],
  },
  {
    folder: "packages/wal",
    name: "@quorate/wal",
    pure: true,
    mayImport: ["@quorate/core", "@quorate/wire"],
    mayUse: [],
  },
  {
    folder: "packages/runtime",
    name: "@quorate/runtime",
    pure: true,
    mayImport: ["@quorate/core", "@quorate/wire", "@quorate/wal"],
    mayUse: [],
  },
  {
    folder: "packages/store",
    name: "@quorate/store",
    pure: true,
    mayImport: ["@quorate/core", "@quorate/wire", "@quorate/wal", "@quorate/runtime"],
    mayUse: [],
  },
  {
    folder: "packages/sim",
    name: "@quorate/sim",
    pure: true,
    mayImport: [
      "@quorate/core",
      "@quorate/wire",
      "@quorate/wal",
      "@quorate/runtime",
      "@quorate/store",
    ],
    mayUse: [],
  },
  {
    folder: "packages/node",
    name: "@quorate/node",
    pure: false,
    mayImport: [
      "@quorate/core",
      "@quorate/wire",
      "@quorate/wal",
      "@quorate/runtime",
      "@quorate/store",
    ],
    mayUse: ["@opentelemetry/api", "bcryptjs", "croner"],
  },
  {
    folder: "packages/etcd",
    name: "@quorate/etcd",
    pure: false,
    mayImport: ["@quorate/wire", "@quorate/store", "@quorate/node"],
    testsMayImport: ["packages/node/test/certificates.ts", "packages/server/test/"],
    mayUse: undefined,
  },
  {
    folder: "packages/server",
    name: "@quorate/server",
    pure: false,
    mayImport: ["@quorate/store", "@quorate/node", "@quorate/etcd", "@quorate/sim"],
    mayUse: undefined,
  },
  {
    folder: "packages/dashboard",
    name: "@quorate/dashboard",
    pure: false,
    mayImport: ["@quorate/core", "@quorate/runtime", "@quorate/sim"],
    testsMayImport: [
      "packages/server/test/",
      "packages/node/test/certificates.ts",
      "scripts/chromium.ts",
    ],
    mayUse: undefined,
  },
];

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
