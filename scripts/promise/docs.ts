import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { at, listOf, parseJson, textAt, textsOf } from "../json.ts";
import { manualPages } from "../manual/blocks.ts";
import type { SourceText } from "../tidy/source.ts";
import { readTree, root } from "../tree.ts";

/** The user docs of one version: its manual, its packages' READMEs, and its shipped examples. */
export interface Docs {
  readonly version: string;
  readonly files: readonly SourceText[];
}

/** Only `npm run release` writes this file. To read a page in it, pipe it through `gunzip` and `jq`. */
const archive = join(root, "scripts/promise/released.json.gz");

/** The user docs of the checkout in `folder`. */
export function docsIn(folder: string): Docs {
  const manifest = parseJson(readFileSync(join(folder, "package.json"), "utf8"));
  const examples = listOf(at(manifest, "files"))
    .flatMap((pattern) => /^examples\/\{?([\w,-]+)/.exec(String(pattern))?.[1]?.split(",") ?? [])
    // This project needs NestJS and its compiler, so `npm run platforms` builds and runs it.
    .filter((name) => name !== "nest");
  const pages = manualPages(folder);
  const isWanted = (path: string): boolean =>
    pages.includes(path) ||
    /^packages\/[^/]+\/README\.md$/.test(path) ||
    examples.includes(/^examples\/([^/]+)\/.*\.(ts|md)$/.exec(path)?.[1] ?? "");
  return { version: textAt(manifest, "version") ?? "", files: readTree(folder, isWanted) };
}

/** Keeps `docs` as those of the last release. */
export function keepAsReleased({ version, files }: Docs): void {
  const texts = Object.fromEntries(files.map(({ path, text }) => [path, text]));
  writeFileSync(archive, gzipSync(JSON.stringify({ version, texts }), { level: 9 }));
}

/** The user docs of the last release. */
export function releasedDocs(): Docs {
  const json = parseJson(gunzipSync(readFileSync(archive)).toString());
  const files = [...textsOf(at(json, "texts"))].map(([path, text]) => ({ path, text }));
  return { version: textAt(json, "version") ?? "", files };
}
