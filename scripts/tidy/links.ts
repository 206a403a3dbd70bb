import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { root } from "../tree.ts";
import type { Finding, SourceText } from "./source.ts";

/** Every relative link of a page leads to a file or folder of the repository, and its anchor to a heading. */
export function linksResolve(
  files: readonly SourceText[],
  exists: (path: string) => boolean = (path) => existsSync(join(root, path)),
): readonly Finding[] {
  const pages = files.filter(({ path }) => path.endsWith(".md"));
  const anchors = new Map(pages.map(({ path, text }) => [path, anchorsIn(text)]));
  const problemWith = (from: string, target: string): string | undefined => {
    const [file = "", anchor] = target.split("#");
    const path = file === "" ? from : posix.join(posix.dirname(from), file);
    if (file.startsWith("/") || path.startsWith("../")) return "leaves the repository";
    const headings = anchors.get(path);
    if (headings === undefined && !exists(path)) return "leads to no file";
    return anchor === undefined || headings?.has(anchor) ? undefined : "leads to no heading";
  };
  return pages.flatMap(({ path, text }) =>
    linksIn(text).flatMap(({ line, target }) => {
      const problem = problemWith(path, target);
      if (problem === undefined) return [];
      return [{ path, line, rule: "links-resolve", message: `${target} ${problem}` }];
    }),
  );
}

/** Finds `[text](target)`, `[name]: target`, and `href` and `src` of HTML. */
const link = /\]\(([^)\s]+)[^)]*\)|^\[[^\]^]+\]: +(\S+)|<\w[^>]* (?:href|src)="([^"]+)"/g;

function linksIn(text: string): readonly { line: number; target: string }[] {
  return proseOf(text).flatMap((prose, index) =>
    [...prose.replace(/(`+).*?\1/g, "code").matchAll(link)]
      .map((found) => ({ line: index + 1, target: found[1] ?? found[2] ?? found[3] ?? "" }))
      .filter(({ target }) => !/^[a-z]+:/.test(target)),
  );
}

/** The anchors that GitHub gives to the headings of a page. */
function anchorsIn(text: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const line of proseOf(text)) {
    const [, heading] = /^#{1,6} +(.*\S)/.exec(line) ?? [];
    if (heading === undefined) continue;
    const first = heading
      .toLowerCase()
      .replace(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    let anchor = first;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${first}-${count}`;
    anchors.add(anchor);
  }
  return anchors;
}

/** The lines of a page, with blocks of code and comments emptied. */
function proseOf(text: string): readonly string[] {
  return text
    .replace(/^ *(`{3,})[^]*?^ *\1|^<!--[^]*?-->/gm, (block) => block.replace(/.+/g, ""))
    .split("\n");
}
