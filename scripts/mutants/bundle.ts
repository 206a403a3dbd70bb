import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import type { Plugin } from "rolldown";
import { bundle } from "../bundle/bundler.ts";
import type { Patch } from "./mutant.ts";
import { readSource, sourcePathOf } from "./packages.ts";
import { patchedFiles } from "./patch.ts";

/**
 * Matches the names of the modules of Node.js, and of packages from outside this repository. The exception is
 * the package of the bundler's own helpers, which code with `using` needs, and which is not installed.
 */
const foreign = /^(?!@quorate\/|@oxc-project\/runtime)(?:node:|@?[\w-]+(?:\/|$))/;

/** A test finds its data by the place of its source file, which the bundle must therefore keep. */
const sourcePlaces: Plugin = {
  name: "source-places",
  transform: {
    filter: { code: /import\.meta\.(?:url|dirname)/ },
    handler: (code, path) =>
      code
        .replaceAll("import.meta.url", () => JSON.stringify(pathToFileURL(path).href))
        .replaceAll("import.meta.dirname", () => JSON.stringify(dirname(path))),
  },
};

/**
 * The file at `entry` and all that it imports from this repository, with `patches`, as one module. To bundle
 * hundreds of files and load the result takes far less time than Node.js or Vitest need to load them singly.
 */
export async function bundleOf(entry: string, patches: readonly Patch[]): Promise<string> {
  const texts = patchedFiles(patches, readSource);
  const load = {
    filter: { id: [...texts.keys()].map((path) => `**/${path}`) },
    handler: (id: string) => texts.get(sourcePathOf(id)),
  };
  const [chunk] = await bundle({
    input: `./${entry}`,
    external: foreign,
    plugins: [...(texts.size > 0 ? [{ name: "patches", load }] : []), sourcePlaces],
    // To find unused code takes longer than to load it.
    treeshake: false,
    output: { codeSplitting: false, minify: false, comments: false, keepNames: true },
  });
  return chunk.code;
}
