// Reads the pages of the manual for the tests that compare them with the code.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../tree.ts";

/** A heading, and what stands between it and the next heading of any level. */
export interface Section {
  /** The number of `#`. */
  readonly level: number;
  /** Without backticks. */
  readonly title: string;
  readonly text: string;
}

/** The text of a file of the repository, such as `docs/reference/codes.md`. */
export function textOf(path: string): string {
  return readFileSync(join(root, path), "utf8").replaceAll("\r\n", "\n");
}

/** The sections of a page, in order. A `#` in a block of code begins none. */
export function sectionsIn(page: string): readonly Section[] {
  const headings = [...page.matchAll(/^```[^]*?^```|^(#{1,6}) +(.*)$/gm)].filter(
    ([, marks]) => marks !== undefined,
  );
  return headings.map(({ 0: line, 1: marks = "", 2: title = "", index }, place) => ({
    level: marks.length,
    title: title.replaceAll("`", ""),
    text: page.slice(index + line.length, headings[place + 1]?.index).trim(),
  }));
}

/** What stands under the heading `title`, with its subsections. Throws if the page has no such heading. */
export function under(page: string, title: string): string {
  const sections = sectionsIn(page);
  const start = sections.findIndex((section) => section.title === title);
  const [first, ...later] = start < 0 ? [] : sections.slice(start);
  if (first === undefined) throw new Error(`the page has no heading "${title}"`);
  const end = later.findIndex(({ level }) => level <= first.level);
  const below = later
    .slice(0, end < 0 ? undefined : end)
    .map((section) => `${"#".repeat(section.level)} ${section.title}\n\n${section.text}`);
  return [first.text, ...below].join("\n\n");
}

/** The cells of each row of all tables in `text`, without the tables' headers. */
export function rowsIn(text: string): readonly (readonly string[])[] {
  return [...text.matchAll(/^\|[-:| ]+\|\n((?:\|.*\n?)*)/gm)].flatMap(([, body = ""]) =>
    body
      .trimEnd()
      .split("\n")
      .map((row) => row.split(/(?<!\\)\|/).slice(1, -1))
      .map((cells) => cells.map((cell) => cell.trim().replaceAll("\\|", "|"))),
  );
}

/** What stands between backticks in `text`, in order. */
export function codeIn(text: string): readonly string[] {
  return [...text.matchAll(/`([^`]+)`/g)].map(([, code = ""]) => code);
}

/** Returns `text` on one line, so that a phrase is found wherever the page wraps it. */
export function unwrapped(text: string): string {
  return text.replaceAll(/\s+/g, " ");
}
