import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { brotliCompress } from "node:zlib";
import type { BuildOptions, Plugin } from "rolldown";
import { licensePlugin } from "rolldown-license-plugin";
import { bundle } from "./bundler.ts";
import { inAscii } from "./compact.ts";
import type { Library } from "./notices.ts";
import { type BuiltPage, builtPage } from "./page.ts";
import { workers } from "./subpaths.ts";

// The library reads no file of its package: an application that is bundled takes only modules along.

/** A module that finds its text in the repository, and holds it in the bundle. */
export interface Embedded {
  /** From the root of the repository. */
  readonly path: string;
  /** The name of its one export. */
  readonly name: string;
  readonly text: string;
  readonly libraries: readonly Library[];
}

/** Builds all that is embedded. */
export function builtTexts(): Promise<readonly Embedded[]> {
  return Promise.all([packedPage(), passwordProgram(), storeProgram()]);
}

/** Puts the texts in the place of their modules. */
export function embed(texts: readonly Embedded[]): Plugin {
  return {
    name: "embed",
    load(id) {
      const found = texts.find(({ path }) => id.replaceAll("\\", "/").endsWith(path));
      return found && `export const ${found.name} = ${JSON.stringify(found.text)};`;
    },
  };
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
    text: packed.toString("base64"),
    libraries: [...page.libraries, ...worker.libraries],
  };
}

async function passwordProgram(): Promise<Embedded> {
  const { files, libraries } = await program({
    input: workers.password,
    output: { format: "cjs" },
  });
  return {
    path: "packages/node/src/logins/password-program.ts",
    name: "passwordProgram",
    text: Object.values(files).join(""),
    libraries,
  };
}

/**
 * The program of the store's thread, which unpacks itself. The package has it twice, and an application's
 * heap once, so it is worth the few milliseconds. Its functions keep their names for stack traces.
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
  return {
    path: "packages/app/src/thread/program.ts",
    name: "storeProgram",
    text: `new Function("require", ${unpacked})(require);`,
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
