import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type BuildOptions, build, type Plugin, type PreRenderedChunk } from "rolldown";
import { licensePlugin } from "rolldown-license-plugin";
import { dts } from "rolldown-plugin-dts";
import { root } from "../tree.ts";
import { codeChunks, typeChunks } from "./chunks.ts";
import { minified, withoutBlanks } from "./compact.ts";
import { packDashboard } from "./dashboard.ts";
import { deprecatedIn, withDeprecations } from "./deprecations.ts";
import { asInFirstRelease } from "./first-release.ts";
import { noticesOf, withNotices } from "./notices.ts";
import { type BuiltPage, builtPage } from "./page.ts";
import { aliasOf, programs, stemOf, subpaths } from "./subpaths.ts";

/** A path from the root of the repository, and what the file there contains. */
export type BuiltFile = readonly [path: string, content: string | Uint8Array];

const sources = Object.fromEntries(subpaths.map((subpath) => [stemOf(subpath), subpath.source]));

/** All files that users get and that nobody writes by hand. Rejects at any warning of the bundler. */
export async function builtFiles(): Promise<readonly BuiltFile[]> {
  const bundled = await Promise.all([builtPage().then(code), declarations()]);
  return [...bundled.flat(), ...forwardingFiles()];
}

/** One module for each subpath, and chunks that they share: so there is one `RaftError` for all. */
function code(page: BuiltPage): Promise<readonly BuiltFile[]> {
  return bundle({
    input: { ...sources, ...programs },
    external: isOptional,
    plugins: [
      withoutUnused(),
      rawText(),
      notices(page),
      requireAnywhere(),
      compact(),
      dashboard(page),
    ],
    output: {
      comments: false,
      minifyInternalExports: false,
      chunkFileNames: chunkName,
      codeSplitting: codeChunks,
    },
  });
}

/** Whether an import is left to the user's node_modules. Tracing must find the application's own copy. */
function isOptional(specifier: string, importer = ""): boolean {
  if (specifier === "@opentelemetry/api") return !importer.includes("prom-client");
  return specifier === "@node-rs/crc32";
}

/** Empties what prom-client loads for features that we do not use. OpenTelemetry is only for exemplars. */
function withoutUnused(): Plugin {
  const empty = "\0unused.cjs";
  return {
    name: "without-unused",
    resolveId: {
      filter: {
        id: /^(@opentelemetry\/api|\.\/lib\/(summary|pushgateway|cluster|metricAggregators))$/,
      },
      handler: (_, importer = "") => (importer.includes("prom-client") ? empty : undefined),
    },
    load: (id) => (id === empty ? "module.exports = {};" : undefined),
  };
}

/** A chunk with most of a package would be called after its folder, `src`. */
function chunkName({ name, moduleIds }: PreRenderedChunk): string {
  const [, owner] = /(\w+)[\\/]src[\\/](?!.*packages)/.exec(moduleIds.at(-1) ?? "") ?? [];
  return `${name === "src" ? (owner ?? name) : name}-[hash].js`;
}

/**
 * In an application that is bundled into CommonJS, `import.meta` may be empty. The libraries in our bundle
 * require only modules of Node.js, for which any path will do.
 */
function requireAnywhere(): Plugin {
  return {
    name: "require-anywhere",
    renderChunk: (text) =>
      text.replace(/__require = .*import\.meta\.url/, "$& ?? process.execPath"),
  };
}

/** Minifies the libraries. Our own code loses only its blanks. */
function compact(): Plugin {
  return {
    name: "compact",
    transform: {
      filter: { id: /node_modules.*\.js$/, code: /\bexports\b|^export /m },
      handler: (text) => minified(text),
    },
    generateBundle(_, files) {
      for (const file of Object.values(files)) {
        if (file.type === "chunk") file.code = withoutBlanks(file.code);
      }
    },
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

/** Puts the page, and the chunks that only its worker loads, into one compressed file. */
function dashboard(page: BuiltPage): Plugin {
  return {
    name: "dashboard",
    generateBundle(_, files) {
      const chunks = Object.values(files).filter((file) => file.type === "chunk");
      const { bytes, packed } = packDashboard(page.files, chunks);
      for (const name of packed) Reflect.deleteProperty(files, name);
      this.emitFile({ type: "asset", fileName: "dashboard.br", source: bytes });
    },
  };
}

function notices(page: BuiltPage): Plugin {
  return licensePlugin({
    done(bundled, context) {
      const byName = new Map(
        [...bundled, ...page.libraries].map((each) => [`${each.name} ${each.version}`, each]),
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
  return bundle({
    input: sources,
    plugins: [
      toSources(),
      dts({ cwd: root, tsconfig: false, oxc: { stripInternal: true }, emitDtsOnly: true }),
      deprecations(),
    ],
    output: {
      minifyInternalExports: false,
      entryFileNames: "[name].cjs",
      chunkFileNames: "[name]-[hash].cjs",
      codeSplitting: typeChunks,
    },
  });
}

/** Marks the exports that the source of an entry marks as deprecated. The bundler drops those comments. */
function deprecations(): Plugin {
  return {
    name: "deprecations",
    generateBundle(_, files) {
      const read = (path: string): string => readFileSync(join(root, path), "utf8");
      for (const [stem, source] of Object.entries(sources)) {
        const file = files[`${stem}.d.cts`];
        if (file?.type !== "chunk") continue;
        file.code = withDeprecations(file.code, deprecatedIn(source, read));
      }
    },
  };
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

async function bundle(options: BuildOptions): Promise<readonly BuiltFile[]> {
  const { output } = await build({
    ...options,
    cwd: root,
    write: false,
    platform: "node",
    tsconfig: false,
    transform: { target: "node20.19" },
    resolve: { conditionNames: ["@quorate/source", "node", "default"] },
    experimental: { attachDebugInfo: "none" },
    checks: { bundlerTimings: false },
    onLog: (level, log, handle) => handle(level === "warn" ? "error" : level, log),
  });
  return output.map((file) => [
    `dist/${file.fileName}`,
    file.type === "chunk" ? file.code : file.source,
  ]);
}

/** The files that lead the compiler and the names `@quorate/…` to the bundle. */
function forwardingFiles(): readonly BuiltFile[] {
  return subpaths.flatMap((subpath): readonly BuiltFile[] => {
    const stem = stemOf(subpath);
    const { path, specifier } = aliasOf(subpath);
    const all = `export * from "${specifier}";\n`;
    const replaced = asInFirstRelease[specifier];
    return [
      [`dist/${stem}.d.ts`, `export * from "./${stem}.cjs";\n`],
      [`${path}.js`, all + (replaced?.code ?? "")],
      [`${path}.d.ts`, all + (replaced?.types ?? "")],
    ];
  });
}
