import { posix } from "node:path";

/** The links between the files of a built site that lead nowhere. `files` has their text by their paths. */
export function brokenLinks(files: ReadonlyMap<string, string>): readonly string[] {
  return [...files].flatMap(([path, html]) => {
    if (!path.endsWith(".html")) return [];
    const targets = [...html.matchAll(/<\w[^<>]* (?:href|src)="([^"]*)"/g)].map(
      ([, to = ""]) => to,
    );
    return [...new Set(targets)]
      .filter((target) => !/^[a-z]+:/.test(target) && !leadsSomewhere(files, path, target))
      .map((target) => `${path}: ${target} leads nowhere`);
  });
}

function leadsSomewhere(files: ReadonlyMap<string, string>, from: string, target: string): boolean {
  const [file = "", anchor = ""] = target.split("#").map((part) => decodeURIComponent(part));
  const path =
    file === "" ? from : posix.join(posix.dirname(from), file.replace(/\/$/, "/index.html"));
  const text = files.get(path);
  return text !== undefined && (anchor === "" || text.includes(` id="${anchor}"`));
}
