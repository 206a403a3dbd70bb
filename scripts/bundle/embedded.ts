import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { brotliCompress } from "node:zlib";
import type { BuildOptions, CodeSplittingGroup, Plugin } from "rolldown";
import { licensePlugin } from "rolldown-license-plugin";
import { inAscii } from "./ascii.ts";
import { bundle } from "./bundler.ts";
import type { Library } from "./notices.ts";
import { type BuiltPage, builtPage } from "./page.ts";
import { workers } from "./subpaths.ts";

// The library depends on no file but its modules: an application that is bundled takes only those along.

/** A module that finds its text in the repository, and holds it in the bundle. */
export interface Embedded {
  /** From the root of the repository. */
  readonly path: string;
  /** The name of its one export. */
  readonly name: string;
  readonly text: string;
  /** For a large text, the name of its own two files in the bundle, without an extension. */
  readonly stem?: string;
  readonly libraries: readonly Library[];
}

/** Builds all that is embedded. */
export function builtTexts(): Promise<readonly Embedded[]> {
  return Promise.all([
    packedPage(),
    threadProgram("password", "packages/node/src/logins/password-program.ts"),
    threadProgram("sqlite", "packages/app/src/sqlite/thread-program.ts"),
    storeProgram(),
  ]);
}

/** Puts the texts in the place of their modules. */
export function embed(texts: readonly Embedded[]): Plugin {
  return {
    name: "embed",
    load(id) {
      const found = texts.find((each) => isModuleOf(each, id));
      return found && moduleOf(found);
    },
  };
}

/** The groups that give each large text a chunk of its own, even where it is imported at once. */
export function textChunks(texts: readonly Embedded[]): CodeSplittingGroup[] {
  return texts.flatMap((text) =>
    text.stem === undefined ? [] : { name: text.stem, test: (id: string) => isModuleOf(text, id) },
  );
}

/** Writes the chunks of large texts so that the package has each text once, in the ES module. */
export function sharedTexts(texts: readonly Embedded[]): Plugin {
  return {
    name: "shared-texts",
    generateBundle(_, files) {
      for (const text of texts) {
        if (text.stem === undefined) continue;
        const [module, commonJs] = [files[`${text.stem}.js`], files[`${text.stem}.cjs`]];
        const chunk = module ?? commonJs;
        if (chunk?.type !== "chunk" || chunk.exports.join() !== text.name) {
          throw new Error(`${text.name} must be alone in a chunk called ${text.stem}`);
        }
        chunk.code = chunk === module ? moduleOf(text) : readerOf(text.name, text.stem);
      }
    },
  };
}

/** Whether `id` is the path of the module whose place the text takes. */
export function isModuleOf({ path }: Embedded, id: string): boolean {
  return id.replaceAll("\\", "/").endsWith(path);
}

function moduleOf({ name, text }: Embedded): string {
  return `export const ${name} = ${JSON.stringify(text)};\n`;
}

/**
 * The CommonJS module of a large text. Jest cannot require an ES module, and Rollup cannot import any other
 * kind, so this reads the ES module as a file. Where a bundler has moved the code, there is no such file,
 * but the bundler has followed the `require`. Deno would ask for a permission to read, and not to require.
 */
function readerOf(name: string, stem: string): string {
  const head = `export const ${name} = `;
  return `"use strict";
function read() {
  if ("Deno" in globalThis) return undefined;
  try {
    const fs = globalThis.process.getBuiltinModule?.("node:fs") ?? require("node:fs");
    const code = fs.readFileSync(__dirname + "/${stem}.js", "utf8");
    return code.startsWith("${head}") ? JSON.parse(code.slice(${head.length}, -2)) : undefined;
  } catch {
    return undefined;
  }
}
const ${name} = read() ?? require("./${stem}.js").${name};
module.exports = { ${name} };
`;
}

/** The dashboard, with the simulator for its worker. */
async function packedPage(): Promise<Embedded> {
  const [page, worker] = await Promise.all([
    builtPage(),
    program({
      input: { "dashboard-worker": workers.dashboard },
      platform: "browser",
      output: { entryFileNames: "assets/[name].js", chunkFileNames: "assets/worker-[hash].js" },
    }),
  ]);
  const packed = await promisify(brotliCompress)(
    JSON.stringify({ ...page.files, ...worker.files }),
  );
  return {
    path: "packages/server/src/packed-page.ts",
    name: "packedPage",
    stem: "packed-page",
    text: packed.toString("base64"),
    libraries: [...page.libraries, ...worker.libraries],
  };
}

/** The program of a small thread, for the module at `path`. */
async function threadProgram(kind: "password" | "sqlite", path: string): Promise<Embedded> {
  const { files, libraries } = await program({
    input: workers[kind],
    output: { format: "cjs" },
  });
  return {
    path,
    name: `${kind}Program`,
    text: Object.values(files).join(""),
    libraries,
  };
}

/**
 * The program of the store's thread, which unpacks itself. It takes space in the package and on an
 * application's heap, so that is worth the few milliseconds. Its functions keep their names for stack traces.
 */
async function storeProgram(): Promise<Embedded> {
  const { files, libraries } = await program(
    { input: workers.store, output: { format: "cjs" } },
    true,
  );
  const [code = "", ...others] = Object.values(files);
  if (others.length > 0) throw new Error("the program of the store's thread must be one file");
  const packed = (await promisify(brotliCompress)(inAscii(code))).toString("base64");
  const unpacked = `require("node:zlib").brotliDecompressSync(Buffer.from("${packed}", "base64")).toString()`;
  const rest = '["require"], { filename: "quorate-store-thread" }';
  return {
    path: "packages/app/src/thread/program.ts",
    name: "storeProgram",
    stem: "store-program",
    text: `require("node:vm").compileFunction(${unpacked}, ${rest})(require);`,
    libraries,
  };
}

/** A minified program with all that it imports. Classes keep their names, which errors are known by. */
async function program(options: BuildOptions, namesFunctions = false): Promise<BuiltPage> {
  let libraries: readonly Library[] = [];
  const keepNames = { function: namesFunctions, class: true };
  const output = await bundle({
    ...options,
    plugins: [rawText(), licensePlugin({ done: (found) => void (libraries = found) })],
    output: {
      ...options.output,
      comments: false,
      minify: { mangle: { keepNames }, compress: { keepNames } },
    },
  });
  const chunks = output.filter((file) => file.type === "chunk");
  return {
    files: Object.fromEntries(chunks.map(({ fileName, code }) => [fileName, code])),
    libraries,
  };
}

/** Makes a module of the text of a file, for `import text from "./story.txt?raw"`, as Vite does. */
function rawText(): Plugin {
  const id = /\?raw$/;
  return {
    name: "raw-text",
    resolveId: {
      filter: { id },
      handler: (specifier, importer = "") => join(dirname(importer), specifier),
    },
    load: {
      filter: { id },
      handler: (path) => ({ code: readFileSync(path.replace(id, ""), "utf8"), moduleType: "text" }),
    },
  };
}
