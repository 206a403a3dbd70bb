import { posix } from "node:path";

// In the source, one comment stands above a list of exports. Editors heed it only in front of a name.

/** The deprecated exports of the entry at `path`, with those of the entry that it includes, and why. */
export function deprecatedIn(
  path: string,
  read: (path: string) => string,
): ReadonlyMap<string, string> {
  const text = read(path);
  const included = /^export \* from "(.*)"/m.exec(text)?.[1];
  const comments = new Map(
    included === undefined ? [] : deprecatedIn(posix.join(path, "..", included), read),
  );
  const lists = /^(?:(\/\*\* @deprecated .*)\n)?export (?:type )?\{([^}]*)\}/gm;
  for (const [, comment, list = ""] of text.matchAll(lists)) {
    for (const name of list.match(/\w+(?=\s*(,|$))/g) ?? []) {
      if (comment === undefined) comments.delete(name);
      else comments.set(name, comment);
    }
  }
  return comments;
}

/** The declarations of an entry, with each of `comments` in front of the export of its name. */
export function withDeprecations(text: string, comments: ReadonlyMap<string, string>): string {
  return text.replace(/(?<=^export \{).*(?=\};)/m, (list) =>
    list.replace(/(?:type )?(?:[\w$]+ as )?(\w+)(?=,| $)/g, (item, name: string) => {
      const comment = comments.get(name);
      return comment === undefined ? item : `\n${comment}\n${item}`;
    }),
  );
}
