import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { linksIn, pathsIn } from "../tidy/links.ts";

/** The index of the manual, which is the home of the site. */
export const homePath = "docs/README.md";

/** The index of the manual, and the index of the pages that the package does not have. */
export const indexPaths: readonly string[] = [homePath, "docs/repository.md"];

/** A page's place in the navigation. */
export interface Chapter {
  readonly path: string;
  readonly title: string;
  readonly section: string;
}

/** The pages in the tables of the index, in its order and under its headings. */
export function chaptersOf(index: string): readonly Chapter[] {
  return index.split(/^## /m).flatMap((part) =>
    [...part.matchAll(/^\| \[(.+?)\]\((.+?)\)/gm)].map(([, title = "", target = ""]) => ({
      path: posix.join(posix.dirname(homePath), target),
      title: title.replaceAll("`", ""),
      section: part.slice(0, part.indexOf("\n")),
    })),
  );
}

/**
 * All that links lead to from the index in `root`, by path. The site has no address of a repository to send
 * its readers to, so source files and listings of folders become text files, and links to them are changed.
 */
export function linkedFiles(root: string): ReadonlyMap<string, string | Uint8Array> {
  const files = new Map<string, string | Uint8Array>();
  const pages = new Set([homePath]);
  for (const page of pages) {
    // TypeDoc would leave the code in a heading out of its anchor, and of the table of contents.
    let text = readFileSync(join(root, page), "utf8").replace(/^#+ .*/gm, (heading) =>
      heading.replaceAll("`", ""),
    );
    text = withPathsLinked(root, page, text);
    for (const { target } of linksIn(text)) {
      const [file = "", anchor] = target.split("#");
      if (anchor !== undefined) text = text.replaceAll(`#${anchor})`, `#${siteAnchor(anchor)})`);
      if (file === "") continue;
      const path = posix.join(posix.dirname(page), file);
      if (path.endsWith(".md")) pages.add(path);
      else if (/\.(png|svg)$/.test(path)) files.set(path, readFileSync(join(root, path)));
      else {
        // The byte order mark tells browsers the encoding where a web server does not.
        files.set(`${path}.txt`, `\uFEFF${path}\n\n${textOf(join(root, path))}`);
        text = text.replaceAll(`](${target})`, `](${target}.txt)`);
      }
    }
    files.set(page, text);
  }
  return files;
}

/** Makes a link of each path that `page` names. A folder leads to its README, if it has one. */
function withPathsLinked(root: string, page: string, text: string): string {
  const lines = text.split("\n");
  // Going backwards keeps the columns of the remaining paths valid.
  for (const { line, column, target } of pathsIn(text).toReversed()) {
    const readme = posix.join(target, "README.md");
    const path = existsSync(join(root, readme)) ? readme : target;
    const folder = posix.relative(posix.dirname(page), posix.dirname(path));
    const link = `[$&](${posix.join(folder, posix.basename(path))})`;
    const old = lines[line - 1] ?? "";
    lines[line - 1] = old.slice(0, column) + old.slice(column).replace(/`.+?`/, link);
  }
  return lines.join("\n");
}

/** What TypeDoc calls the heading that GitHub calls `anchor`. */
export function siteAnchor(anchor: string): string {
  return anchor.replace(/-+/g, "-");
}

function textOf(path: string): string {
  return statSync(path).isDirectory() ? readdirSync(path).join("\n") : readFileSync(path, "utf8");
}
