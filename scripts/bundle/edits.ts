import type { ESTree } from "rolldown/utils";

/** Text that takes the place of a range of other text. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** The range of `text` that `node` covers, with those of `edits` that are within it. */
export function edited(text: string, node: ESTree.Span, edits: readonly Edit[]): string {
  let result = "";
  let at = node.start;
  for (const edit of edits.toSorted((a, b) => a.start - b.start)) {
    if (edit.start < at || edit.end > node.end) continue;
    result += text.slice(at, edit.start) + edit.text;
    at = edit.end;
  }
  return result + text.slice(at, node.end);
}
