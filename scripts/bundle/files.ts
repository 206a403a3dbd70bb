import { builtinModules } from "node:module";
import { relative } from "node:path";
import type { BuildOptions, Plugin, PreRenderedChunk } from "rolldown";
import { esmExternalRequirePlugin } from "rolldown/plugins";
import { licensePlugin } from "rolldown-license-plugin";
import { dts } from "rolldown-plugin-dts";
import { root } from "../tree.ts";
import { inAscii } from "./ascii.ts";
import { bundle, oldestNode } from "./bundler.ts";
import { commonJsChunks, loadedOnCall, moduleChunks, typeChunks } from "./chunks.ts";
import { asCommonJs, exportedFunctions, refuseCycles } from "./commonjs.ts";
import {
  builtTexts,
  embed,
  type Embedded,
  isModuleOf,
  sharedTexts,
  textChunks,
} from "./embedded.ts";
import { noticesOf, withNotices } from "./notices.ts";
import { withPureDeclarations, withStaticImports } from "./shakeable.ts";
import { programs, stemOf, subpaths } from "./subpaths.ts";

/** A path from the root of the repository, and what the file there contains. */
export type BuiltFile = readonly [path: string, content: string | Uint8Array];

const sources = Object.fromEntries(subpaths.map((subpath) => [stemOf(subpath), subpath.source]));

/** All files that users get and that nobody writes by hand. Rejects at any warning of the bundler. */
export async function builtFiles(): Promise<readonly BuiltFile[]> {
  const texts = builtTexts();
  const bundled = await Promise.all([texts.then(commonJs), texts.then(modules), declarations()]);
  return [...bundled.flat(), ...forwardingFiles()];
}

/**
 * The code that Node.js, Bun, Deno and Jest run, with the command. It has one module for each subpath, and
 * chunks that they share: so there is one `RaftError` for all.
 */
function commonJs(texts: readonly Embedded[]): Promise<readonly BuiltFile[]> {
  return filesOf({
    input: { ...sources, ...programs },
    plugins: [
      withoutUnused(),
      embed(texts),
      notices(texts),
      requireAnywhere(),
      onlyAscii(),
      toCommonJs(),
      sharedTexts(texts),
    ],
    output: {
      comments: false,
      minifyInternalExports: false,
      entryFileNames: "[name].cjs",
      chunkFileNames: (chunk) => `${chunkName(chunk, texts)}.cjs`,
      codeSplitting: { groups: [...commonJsChunks] },
    },
  });
}

/** The library once more, as ES modules for bundlers and browsers. */
function modules(texts: readonly Embedded[]): Promise<readonly BuiltFile[]> {
  return filesOf({
    input: sources,
    // Otherwise an unused import of `node:module` stays in a chunk that browsers load too.
    treeshake: { moduleSideEffects: "no-external" },
    plugins: [
      withoutUnused(),
      embed(texts),
      // A `require` that `createRequire` has made would not survive webpack.
      esmExternalRequirePlugin({ external: [...builtinModules, /^node:/] }),
      onlyAscii(),
      shakeable(),
      sharedTexts(texts),
    ],
    output: {
      comments: false,
      minifyInternalExports: false,
      // It would turn an unused declaration into a statement, which cannot be marked as pure.
      minify: false,
      entryFileNames: "[name].js",
      chunkFileNames: (chunk) => `${chunkName(chunk, texts)}.js`,
      codeSplitting: { groups: [...textChunks(texts), ...moduleChunks] },
    },
  });
}

/** Prepares our own code for the bundlers of applications. A library is taken whole or not at all. */
function shakeable(): Plugin {
  return {
    name: "shakeable",
    transform: {
      filter: { id: /\.ts$/, code: "import(" },
      handler: (text) => withStaticImports(text),
    },
    generateBundle(_, files) {
      for (const file of Object.values(files)) {
        if (file.type !== "chunk") continue;
        const isLibrary = file.moduleIds.some((id) => relative(root, id).includes("node_modules"));
        if (!isLibrary) file.code = withPureDeclarations(file.code);
      }
    },
  };
}

/**
 * Empties what Prometheus's client loads for features that we do not use. OpenTelemetry is only for exemplars.
 * The utilization of the event loop would cost each registry a timer that fires every 100 ms and cannot be ended.
 */
function withoutUnused(): Plugin {
  const empty = "\0unused.cjs";
  return {
    name: "without-unused",
    resolveId: {
      filter: {
        id: /^(@opentelemetry\/api|\.\/lib\/(summary|pushgateway|cluster|worker)|\.\/metrics\/eventLoopUtilization)$/,
      },
      handler: (_, importer = "") => (importer.includes("@prometheus-io") ? empty : undefined),
    },
    load: (id) => (id === empty ? "module.exports = () => {};" : undefined),
  };
}

/** A chunk with most of a package would be called after its folder, `src`. */
function chunkName({ name, moduleIds }: PreRenderedChunk, texts: readonly Embedded[]): string {
  const stem = texts.find((text) => moduleIds.some((id) => isModuleOf(text, id)))?.stem;
  if (stem !== undefined) return stem;
  const [, owner] = /(\w+)[\\/]src[\\/](?!.*packages)/.exec(moduleIds.at(-1) ?? "") ?? [];
  return `${name === "src" ? (owner ?? name) : name}-[hash]`;
}

/**
 * In an application that is bundled, a module may have no path. The libraries in our bundle require only
 * modules of Node.js, for which any path will do.
 */
function requireAnywhere(): Plugin {
  return {
    name: "require-anywhere",
    renderChunk: (text) => text.replace(/(__require = .*)import\.meta\.url/, "$1process.execPath"),
  };
}

function onlyAscii(): Plugin {
  return {
    name: "only-ascii",
    generateBundle(_, files) {
      for (const file of Object.values(files)) {
        if (file.type === "chunk") file.code = inAscii(file.code);
      }
    },
  };
}

/** Without this, an older Node.js would fail later, at the first call of a function that it lacks. */
const versionCheck =
  `if(parseInt(globalThis.process?.versions?.node)<${oldestNode})throw Object.assign(new Error(` +
  `"Quorate needs Node.js ${oldestNode} or newer, and this is "+process.versions.node+"."),` +
  `{code:"unsupported_version"});`;

/** Writes each chunk as CommonJS, and the files that lead from one form of a subpath to the other. */
function toCommonJs(): Plugin {
  return {
    name: "to-commonjs",
    generateBundle(_, files) {
      const chunks = Object.values(files).filter((file) => file.type === "chunk");
      refuseCycles(new Map(chunks.map(({ fileName, imports }) => [fileName, imports])));
      const late = chunks.filter(({ name }) => loadedOnCall.includes(name));
      const onCall = new Map(
        late.map(({ fileName, code }) => [`./${fileName}`, exportedFunctions(code)]),
      );
      const atStart = new Set(["index.cjs"]);
      for (const name of atStart) {
        const imports = chunks.find(({ fileName }) => fileName === name)?.imports ?? [];
        for (const other of imports) if (!onCall.has(`./${other}`)) atStart.add(other);
      }
      for (const chunk of chunks) {
        chunk.code = asCommonJs(chunk.code, atStart.has(chunk.fileName) ? onCall : undefined);
        if (!chunk.isEntry || !(chunk.name in sources)) continue;
        chunk.code = chunk.code.replace('"use strict";', `$&${versionCheck}`);
        const emit = (fileName: string, source: string): string =>
          this.emitFile({ type: "asset", fileName, source });
        const [names, isMain] = [chunk.exports.join(", "), chunk.name === "index"];
        // Node.js scans the text of an imported CommonJS file for its names, which is slow for a large one.
        const imported = isMain ? "names.cjs" : chunk.fileName;
        emit(`${chunk.name}.mjs`, `export { ${names} } from "./${imported}";\n`);
        if (!isMain) continue;
        emit(
          imported,
          `const { ${names} } = require("./index.cjs");\nmodule.exports = { ${names} };\n`,
        );
        emit("edge.js", forEdge(chunk.exports));
      }
    },
  };
}

/** Next.js compiles instrumentation.ts also for its edge runtime, where names are imported but not used. */
function forEdge(names: readonly string[]): string {
  const message =
    "Quorate needs Node.js, and this is an edge runtime: in instrumentation.ts, call it only if " +
    'process.env.NEXT_RUNTIME === "nodejs"; in a route or middleware, choose the runtime "nodejs"';
  const error = `Object.assign(new Error(${JSON.stringify(message)}), { code: "invalid_options" })`;
  const list = names.map((name) => `refuse as ${name}`).join(", ");
  return `function refuse() {\n  throw ${error};\n}\nexport { ${list} };\n`;
}

function notices(texts: readonly Embedded[]): Plugin {
  return licensePlugin({
    done(bundled, context) {
      const byName = new Map(
        [...bundled, ...texts.flatMap(({ libraries }) => libraries)].map((each) => [
          `${each.name} ${each.version}`,
          each,
        ]),
      );
      const libraries = [...byName.values()]
        .map(withNotices)
        .toSorted((a, b) => (a.name < b.name ? -1 : 1));
      context.emitFile({ type: "asset", fileName: "NOTICES.md", source: noticesOf(libraries) });
    },
  });
}

/** Types are declared once, as CommonJS: both kinds of module may import that, even under `node16`. */
function declarations(): Promise<readonly BuiltFile[]> {
  return filesOf({
    input: sources,
    plugins: [
      toSources(),
      dts({
        cwd: root,
        tsconfig: false,
        generator: "oxc",
        oxc: { stripInternal: true },
        dtsOnly: true,
      }),
    ],
    output: {
      minifyInternalExports: false,
      entryFileNames: "[name].cjs",
      chunkFileNames: "[name]-[hash].cjs",
      codeSplitting: { groups: [...typeChunks] },
    },
  });
}

/** Leads declarations from `@quorate/…` to the source. Their plugin would find the previous build. */
function toSources(): Plugin {
  return {
    name: "to-sources",
    resolveId: {
      order: "pre",
      filter: { id: /^@quorate\// },
      async handler(specifier, importer) {
        const source = await this.resolve(specifier);
        return source && this.resolve(source.id, importer);
      },
    },
  };
}

async function filesOf(options: BuildOptions): Promise<readonly BuiltFile[]> {
  const output = await bundle(options);
  return output.map((file) => [
    `dist/${file.fileName}`,
    file.type === "chunk" ? file.code : file.source,
  ]);
}

/** The files that lead the compiler and a bundler's `require` to the bundle. */
function forwardingFiles(): readonly BuiltFile[] {
  return subpaths.flatMap((subpath): readonly BuiltFile[] => {
    const stem = stemOf(subpath);
    return [
      [`dist/${stem}.d.ts`, `export * from "./${stem}.cjs";\n`],
      // Code that TypeScript has compiled to CommonJS may take the whole module as a default import.
      [
        `dist/${stem}.bundled.js`,
        `export * from "./${stem}.js";\nexport * as default from "./${stem}.js";\n`,
      ],
    ];
  });
}
