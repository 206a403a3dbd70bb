import { existsSync } from "node:fs";
import { join } from "node:path";
import { packageRules, type PackageRule } from "../tidy/workspace.ts";
import { root } from "../tree.ts";

/** Who can refuse a file: the compiler, the linter, or the repository checks. */
export type Tool = "compiler" | "lint" | "tidy";

/** A file that crosses a boundary, or that only just does not. */
export interface Probe {
  readonly package: string;
  /** A short description. */
  readonly what: string;
  readonly path: string;
  readonly code: string;
  /** Who must refuse it. Nobody else may, so that no refusal is accidental. */
  readonly refusedBy: readonly Tool[];
}

interface Violation {
  readonly what: string;
  readonly code: string;
  readonly refusedBy: readonly Tool[];
}

/** The packages that exist already. */
export const packages: readonly PackageRule[] = packageRules.filter(({ folder }) =>
  existsSync(join(root, folder)),
);

const everyone: readonly Tool[] = ["compiler", "lint", "tidy"];
const compilerAndLint: readonly Tool[] = ["compiler", "lint"];
const compilerAndTidy: readonly Tool[] = ["compiler", "tidy"];
const lintAndTidy: readonly Tool[] = ["lint", "tidy"];
const tidyAlone: readonly Tool[] = ["tidy"];
const lintAlone: readonly Tool[] = ["lint"];

const value = (expression: string): string => `export const probe: unknown = ${expression};\n`;
const importing = (specifier: string): string =>
  `import * as it from ${JSON.stringify(specifier)};\nexport const probe: unknown = it;\n`;

/** What no pure package may do. The compiler only knows its libraries; the linter knows the rest. */
const impurities: readonly Violation[] = [
  ...["node:fs", "fs", "node:worker_threads"].map((name) => ({
    what: `imports ${name}`,
    code: importing(name),
    refusedBy: everyone,
  })),
  ...[
    ["process", "process.pid"],
    ["Buffer", "Buffer.alloc(1)"],
    ["console", "console.log"],
    ["setTimeout", "setTimeout(() => undefined, 1)"],
    ["setInterval", "setInterval(() => undefined, 1)"],
    ["setImmediate", "setImmediate(() => undefined)"],
    ["queueMicrotask", "queueMicrotask(() => undefined)"],
    ["performance", "performance.now()"],
    ["crypto", "crypto.randomUUID()"],
    ["fetch", 'fetch("http://localhost")'],
    ["TextEncoder", "new TextEncoder()"],
  ].map(([name = "", code = ""]) => ({
    what: `uses ${name}`,
    code: value(code),
    refusedBy: compilerAndLint,
  })),
  // The language itself provides a clock, random numbers, and a view of the garbage collector.
  ...[
    ["Date.now", "Date.now()"],
    ["new Date", "new Date()"],
    ["the clock of Intl", "new Intl.DateTimeFormat().format()"],
    ["Date by way of globalThis", "globalThis.Date.now()"],
    ["Math.random", "Math.random()"],
    ["WeakRef", "new WeakRef({})"],
  ].map(([name = "", code = ""]) => ({
    what: `uses ${name}`,
    code: value(code),
    refusedBy: lintAlone,
  })),
  {
    what: "takes random out of Math",
    code: value("(({ random }) => random())(Math)"),
    refusedBy: tidyAlone,
  },
  { what: "gets random by its name", code: value('Math["random"]()'), refusedBy: lintAndTidy },
  { what: "loads node:fs", code: value('import("node:fs")'), refusedBy: everyone },
];

/** What every package may do. Without these, a tool that refuses everything would pass. */
const harmless: readonly Violation[] = [
  { what: "uses the language", code: value("Math.max(1, 2)"), refusedBy: [] },
];

/** The probes of one pure package. */
function probesOf(rule: PackageRule): readonly Probe[] {
  const others = packages.filter(({ name }) => name !== rule.name);
  const above = others.filter(({ name }) => rule.mayImport.includes(name));
  const below = others.filter(({ name }) => !rule.mayImport.includes(name));
  const folderOf = (other: PackageRule): string => other.folder.replace("packages/", "");
  const violations: readonly Violation[] = [
    ...harmless,
    ...above.map(({ name }) => ({ what: `imports ${name}`, code: importing(name), refusedBy: [] })),
    ...impurities,
    // The compiler follows names, wherever they lead. Two packages export nothing.
    ...below.map(({ name }) => ({
      what: `imports ${name}`,
      code: importing(name),
      refusedBy: /\/(cli|dashboard)$/.test(name) ? compilerAndTidy : tidyAlone,
    })),
    ...below.map((other) => ({
      what: `imports ${other.name} by its path`,
      code: importing(`../../${folderOf(other)}/src/inside.ts`),
      refusedBy: compilerAndTidy,
    })),
  ];
  const inSource = violations.map(({ what, code, refusedBy }, number) => ({
    package: rule.name,
    what,
    path: `${rule.folder}/src/probe-${number}.ts`,
    code,
    refusedBy,
  }));
  // The boundary applies to the product, not to its tests.
  const test: Probe = {
    package: rule.name,
    what: "imports node:fs and reads the clock in a test",
    path: `${rule.folder}/src/probe.test.ts`,
    code: `import * as it from "node:fs";\nexport const probe: unknown = [it, Date.now()];\n`,
    refusedBy: [],
  };
  return [...inSource, test];
}

/**
 * All probes: every way for each pure package to cross its boundary, and one package that may do all this.
 */
export const probes: readonly Probe[] = [
  ...packages.filter((rule) => rule.pure).flatMap(probesOf),
  {
    package: "@quorate/node",
    what: "imports node:fs and reads the clock",
    path: "packages/node/src/probe.ts",
    code: `import * as it from "node:fs";\nexport const probe: unknown = [it, Date.now(), process.pid];\n`,
    refusedBy: [],
  },
];
