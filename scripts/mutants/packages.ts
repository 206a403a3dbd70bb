import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../tree.ts";
import { transpile } from "./transpile.ts";

/** The packages that make up the simulator, and typed state, which it can run. */
const names = [
  "core",
  "wire",
  "wal",
  "runtime",
  "typed",
  "host",
  "forming",
  "store",
  "coordinate",
  "sim",
] as const;

/** The text of a source file, by its path from the root of the repository. */
export function readSource(path: string): string {
  return readFileSync(join(root, path), "utf8");
}

/** The paths of all source files of these packages. */
export function sourcePaths(): readonly string[] {
  return names.flatMap((name) => {
    const folder = `packages/${name}/src`;
    const files = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" });
    const sources = files.filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts"));
    return sources.map((file) => `${folder}/${file}`).sort();
  });
}

/** The JavaScript of all packages, built once and shared by all mutants. */
export class Build {
  readonly #scripts: ReadonlyMap<string, string>;

  /** Transpiles the current sources. */
  constructor() {
    const scripts = sourcePaths().map((path) => [path, transpile(path, readSource(path))] as const);
    this.#scripts = new Map(scripts);
  }

  /**
   * Writes packages that Node.js can load to `folder`, with some sources replaced, and next to them the
   * `program` of this folder, which runs their simulator. Returns the path of its script.
   */
  write(folder: string, replaced: ReadonlyMap<string, string>, program = "seeds-process"): string {
    for (const name of names) {
      const below = join(folder, "node_modules/@quorate", name);
      mkdirSync(below, { recursive: true });
      // A package that is only ever bundled names nothing but its source.
      const manifest = readSource(`packages/${name}/package.json`).replaceAll(
        /"@quorate\/source": "\.\/src\/(\w+)\.ts"/g,
        '"node": "./dist/$1.js"',
      );
      writeFileSync(join(below, "package.json"), manifest);
    }
    for (const [path, script] of this.#scripts) {
      const [, name = "", , ...rest] = path.split("/");
      const below = ["node_modules/@quorate", name, "dist", ...rest].join("/");
      const text = replaced.get(path);
      const to = join(folder, below.replace(/\.ts$/, ".js"));
      mkdirSync(dirname(to), { recursive: true });
      writeFileSync(to, text === undefined ? script : transpile(path, text));
    }
    const path = `scripts/mutants/${program}.ts`;
    const to = join(folder, `${program}.mjs`);
    writeFileSync(to, transpile(path, readSource(path)));
    return to;
  }
}

/** A vitest configuration that runs everything below the folder, at its long size. */
const configuration = `const conditions = ["@quorate/source"];
export default {
  resolve: { conditions },
  ssr: { resolve: { conditions, externalConditions: conditions } },
  test: {
    env: { LONG: "1" },
    isolate: false,
    pool: "threads",
    maxWorkers: 1,
    testTimeout: 300000,
    bail: 1,
  },
};
`;

/** Writes the packages with their tests to `folder`, with some sources replaced. */
export function writeTests(folder: string, replaced: ReadonlyMap<string, string>): void {
  const installed = join(folder, "node_modules");
  mkdirSync(join(installed, "@quorate"), { recursive: true });
  for (const name of readdirSync(join(root, "node_modules"))) {
    if (name === "@quorate") continue;
    symlinkSync(join(root, "node_modules", name), join(installed, name));
  }
  for (const name of names) {
    const from = join(root, "packages", name);
    const to = join(folder, "packages", name);
    const isWanted = (path: string): boolean => !/\/(dist|node_modules)$/.test(path);
    cpSync(from, to, { recursive: true, filter: isWanted });
    symlinkSync(to, join(installed, "@quorate", name));
  }
  for (const [path, text] of replaced) writeFileSync(join(folder, path), text);
  for (const path of ["tsconfig.base.json", "scripts/suite/effort.ts"]) {
    cpSync(join(root, path), join(folder, path));
  }
  writeFileSync(join(folder, "vitest.config.mjs"), configuration);
  writeFileSync(join(folder, "package.json"), '{ "private": true, "type": "module" }\n');
}
