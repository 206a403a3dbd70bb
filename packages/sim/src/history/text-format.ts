import { HistoryError } from "./error.ts";
import { linesOf } from "./event.ts";

/** The format of a history. */
export type HistoryFormat = (typeof historyFormats)[number];

/**
 * The formats of histories: JSON lines, as specified in HISTORY.md; the EDN of Jepsen and Knossos;
 * and the text of porcupine's tests.
 */
export const historyFormats = ["jsonl", "edn", "porcupine"] as const;

/** Comments and code fences before the first event. `#` begins a tag in EDN, unless a space follows. */
const prelude = /^\s*(?:(?:;|\/\/|--|```|~~~|#+(?=\s)).*\s*)*/;

/**
 * Guesses the format of `text` from its first event. After its brace, JSON has a quote or the closing brace,
 * unlike EDN; a log starts with a word.
 */
export function formatOf(text: string): HistoryFormat {
  const start = text.slice(0, 4096).replace(prelude, "");
  if (/^(\[\s*)?\{\s*["}]/.test(start)) return "jsonl";
  return /^[[({#]/.test(start) ? "edn" : "porcupine";
}

/** What people leave in a history although it belongs to no event, and what to do about it. */
const strays: readonly (readonly [RegExp, string])[] = [
  [/^(```|~~~)/, "is a code fence: remove it"],
  [/^(#|\/\/|\/\*|--|;)/, "is a comment, which this format does not have: remove it"],
  [/^\[/, "begins a JSON array: write each event on a line of its own, as jq -c '.[]' does"],
  [/^\{$/, "begins an event of several lines: write each on one line, as jq -c . does"],
];

/** Explains a line that cannot be read, if its kind is common. */
export function explainLine(content: string): string | undefined {
  return strays.find(([pattern]) => pattern.test(content))?.[1];
}

/**
 * The error for the first line up to `last` that is a comment or a code fence, but not one of EDN; undefined
 * if there is none. As EDN, these would be read as symbols.
 */
export function strayInEdn(text: string, last: number): HistoryError | undefined {
  for (const { line, text: content } of linesOf(text)) {
    if (line > last) return undefined;
    if (!/^(#+(\s|$)|\/\/|```|~~~)/.test(content)) continue;
    return new HistoryError("syntax", line, explainLine(content) ?? "");
  }
  return undefined;
}
