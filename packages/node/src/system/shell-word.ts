/** Quotes `word`, if need be, for a command that the user is to paste into a shell. */
export function shellWord(word: string): string {
  // To PowerShell, a comma makes a list. A path on Windows cannot contain a quotation mark.
  if (process.platform === "win32") return /^[\w%+./:@-]+$/.test(word) ? word : `"${word}"`;
  return /^[\w%+,./:=@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
