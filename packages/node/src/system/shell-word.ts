/** Quotes `word`, if need be, for a command that the user is to paste into a shell. */
export function shellWord(word: string): string {
  if (/^[\w%+./:@-]+$/.test(word)) return word;
  // A path on Windows cannot contain a quotation mark.
  const mark = process.platform === "win32" ? '"' : "'";
  return mark + word.replaceAll(mark, "'\\''") + mark;
}
