import { posix } from "node:path";
import { at, parseJson, textAt } from "../json.ts";

/** The text of each file of the repository, by its path from the root. */
export type Texts = ReadonlyMap<string, string>;

/** What the strings in a file of code refer to. */
export interface References {
  /** The files that it imports, or names by their paths. */
  readonly files: readonly string[];
  /** The paths like `../other/examples/` that are no files, from the root. They may be folders. */
  readonly folders: readonly string[];
  /** The Markdown files that it mentions, each by as much of the end of its path as the code has. */
  readonly pageNames: readonly string[];
  /** Whether it imports `quorate`, which is the bundle. */
  readonly importsBundle: boolean;
}

/** Lines of comments, and imports of types, of which nothing is left at run time. */
const inert = /^\s*(\/\/|\/?\*).*|^(import|export) type \{[^}]*\} from .*/gm;
const pathInQuotes = /(?<=["'`])[\w@./-]+(?=["'`])/g;

/**
 * Finds the references of the file at `path`. This looks at every string, and not only at imports, since
 * tests also start programs and read files. A string that only looks like a reference does no harm.
 */
export function referencesOf(path: string, texts: Texts): References {
  const code = /\.[cm]?[jt]sx?$/.test(path) ? (texts.get(path) ?? "").replaceAll(inert, "") : "";
  const [files, folders]: [string[], string[]] = [[], []];
  for (const word of new Set(code.match(pathInQuotes))) {
    if (!/[./]/.test(word)) continue;
    const beside = posix.join(path, "..", word);
    const found = [beside, word, sourceOf(word, texts)].filter((each) => texts.has(each));
    files.push(...found);
    if (found.length === 0 && word.startsWith("../")) folders.push(beside.replace(/\/$/, ""));
  }
  return {
    files,
    folders,
    pageNames: code.match(/(?<![\w-])([\w-]+\/)*[\w-]+\.md\b/g) ?? [],
    importsBundle: /\b(from |import\(|require\()"quorate[/"]/.test(code),
  };
}

/** The source file that a specifier such as `@quorate/wal/testing` stands for; empty for any other word. */
function sourceOf(word: string, texts: Texts): string {
  const [, name, subpath = ""] = /^@quorate\/([^/]+)(\/.*)?$/.exec(word) ?? [];
  if (name === undefined) return "";
  const folder = texts.has(`${name}/package.json`) ? name : `packages/${name}`;
  const exported = at(parseJson(texts.get(`${folder}/package.json`) ?? "{}"), "exports");
  return posix.join(folder, textAt(at(exported, `.${subpath}`), "@quorate/source") ?? "");
}
