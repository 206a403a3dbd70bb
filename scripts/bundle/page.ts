import { join } from "node:path";
import { licensePlugin } from "rolldown-license-plugin";
import { build, defaultClientConditions } from "vite";
import { root } from "../tree.ts";
import type { Library } from "./notices.ts";

/** The dashboard without its worker. */
export interface BuiltPage {
  /** The text of each file, by its path from the page: `index.html`, `assets/…`. */
  readonly files: Readonly<Record<string, string>>;
  readonly libraries: readonly Library[];
}

/** Builds what index.html of the dashboard refers to. Rejects at any warning of the bundler. */
export async function builtPage(): Promise<BuiltPage> {
  let libraries: readonly Library[] = [];
  // Vite sets NODE_ENV if that is not set, and the tests that `npm test` starts next would inherit it.
  const hadMode = "NODE_ENV" in process.env;
  const result = await build({
    root: join(root, "packages/dashboard"),
    // The page may be served below any path.
    base: "./",
    configFile: false,
    envDir: false,
    publicDir: false,
    logLevel: "silent",
    resolve: { conditions: ["@quorate/source", ...defaultClientConditions] },
    oxc: { jsx: { runtime: "automatic", importSource: "preact", development: false } },
    plugins: [licensePlugin({ done: (found) => void (libraries = found) })],
    build: {
      write: false,
      // The page's policy allows neither `data:` nor inline code.
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      rolldownOptions: {
        checks: { bundlerTimings: false },
        onLog(level, log) {
          if (level === "warn") throw new Error(log.message);
        },
      },
    },
  }).finally(() => {
    if (!hadMode) delete process.env["NODE_ENV"];
  });
  if (!("output" in result)) throw new Error("the page was not built once");
  const text = new TextDecoder("utf-8", { fatal: true });
  const files = result.output.map((file): [string, string] => {
    const content = file.type === "chunk" ? file.code : file.source;
    return [file.fileName, typeof content === "string" ? content : text.decode(content)];
  });
  return { files: Object.fromEntries(files), libraries };
}
