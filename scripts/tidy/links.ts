import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { root } from "../tree.ts";
import type { Finding, SourceText } from "./source.ts";

/** Every relative link of a page leads to a file or folder of the repository, and its anchor to a heading. */
export function linksResolve(
  files: readonly SourceText[],
  exists: (path: string) => boolean = isInRepository,
): readonly Finding[] {
  const pages = files.filter(({ path }) => path.endsWith(".md"));
  const byPage = new Map(pages.map(({ path, text }) => [path, headingsIn(text)]));
  const problemWith = (from: string, target: string): string | undefined => {
    const [file = "", anchor] = target.split("#");
    const path = file === "" ? from : posix.join(posix.dirname(from), file);
    if (file.startsWith("/") || path.startsWith("../")) return "leaves the repository";
    const headings = byPage.get(path);
    if (headings === undefined && !exists(path)) return "leads to no file";
    if (anchor === undefined || headings?.some((one) => one.anchor === anchor)) return undefined;
    return "leads to no heading";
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

/** The relative links of a page, with their lines. */
export function linksIn(text: string): readonly { line: number; target: string }[] {
  return proseOf(text).flatMap((prose, index) =>
    [...prose.replace(/(`+).*?\1/g, "code").matchAll(link)]
      .map((found) => ({ line: index + 1, target: found[1] ?? found[2] ?? found[3] ?? "" }))
      .filter(({ target }) => !/^[a-z]+:/.test(target)),
  );
}

/** Every file or folder exists that a page or the list of modules names by its path from the repository's root. */
export function pathsExist(
  files: readonly SourceText[],
  exists: (path: string) => boolean = isInRepository,
): readonly Finding[] {
  const pages = files.filter(({ path }) => /\.md$|^scripts\/tidy\/module-layers\.ts$/.test(path));
  return pages.flatMap(({ path, text }) =>
    pathsIn(text)
      .filter(({ target }) => !exists(target))
      .map(({ line, target }) => {
        return { path, line, rule: "paths-exist", message: `${target} is not in the repository` };
      }),
  );
}

/** Finds a path in backticks that begins with a top-level folder of the repository. */
const namedPath = /`((?:bench|conformance|docs|examples|fuzz|packages|scripts)\/[\w./-]+)`/g;

/** The paths that a page names outside of its links. `column` is the offset of the opening backtick. */
export function pathsIn(text: string): readonly { line: number; column: number; target: string }[] {
  const withoutLinks = proseOf(text)
    .join("\n")
    .replace(/\[[^[\]]*\]\(/g, (label) => label.replaceAll("`", " "));
  return withoutLinks.split("\n").flatMap((prose, index) =>
    [...prose.matchAll(namedPath)].map((found) => ({
      line: index + 1,
      column: found.index,
      target: found[1] ?? "",
    })),
  );
}

/** A heading of a page. */
export interface Heading {
  /** Of its line, counted from 0. */
  readonly index: number;
  readonly title: string;
  /** As GitHub makes it. */
  readonly anchor: string;
}

/** The headings of a page, in order. */
export function headingsIn(text: string): readonly Heading[] {
  const anchors = new Set<string>();
  return proseOf(text).flatMap((line, index) => {
    const [, title] = /^#{1,6} +(.*\S)/.exec(line) ?? [];
    if (title === undefined) return [];
    const first = title
      .toLowerCase()
      .replace(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    let anchor = first;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${first}-${count}`;
    anchors.add(anchor);
    return [{ index, title, anchor }];
  });
}

/** The lines of a page, with blocks of code and comments emptied. */
function proseOf(text: string): readonly string[] {
  return text
    .replace(/^ *(`{3,})[^]*?^ *\1|^<!--[^]*?-->/gm, (block) => block.replace(/.+/g, ""))
    .split("\n");
}

function isInRepository(path: string): boolean {
  return existsSync(join(root, path));
}
