// What the text of SQL shows, and the authorizer does not.
import { refusal } from "./rules.ts";

/** Strings, quoted names and comments. */
const quoted = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|\/\*.*?(\*\/|$)/gs;

/** What the authorizer does not see, or sees only when a table is used. */
const refusedWords: readonly (readonly [RegExp, string])[] = [
  [/\b(or|conflict|raise\s*\()\s*rollback\b/i, "would undo other commands too: use ABORT"],
  [
    /\binitially\s+deferred\b/i,
    "would be checked only after the command has ended: order the statements instead",
  ],
  [
    /\bcurrent_(date|time|timestamp)\b|\brandom(blob)?\s*\(/i,
    "would differ between replicas: pass the value as an argument",
  ],
];

/** Returns `sql` without its comments, strings and quoted names. Throws `SqliteError` for a word that is refused. */
export function checkedWordsOf(sql: string): string {
  const words = sql.replaceAll(quoted, (text) => (isComment(text) ? " " : " _ "));
  if (sql.includes("\0")) throw refusal("SQL must not contain a zero byte");
  for (const [pattern, reason] of refusedWords) {
    const [found] = pattern.exec(words) ?? [];
    if (found !== undefined) throw refusal(`${found.replace(/\s*\($/, "()")} ${reason}`);
  }
  return words;
}

/** Throws `SqliteError` unless `words` are one statement about rows, with `valueCount` parameters. */
export function checkStatement(words: string, valueCount: number): void {
  if (!/^\s*(select|with|values|insert|replace|update|delete)\b/i.test(words)) {
    throw refusal(
      "a statement must read or change rows: put a change of the schema into the option schema",
    );
  }
  if (/;\s*\S/.test(words)) throw refusal("a template has one statement: write one for each");
  if ((words.match(/\?|(?<![\w$])[:@$#]\w/g) ?? []).length === valueCount) return;
  throw refusal(
    "write each value as ${value}, outside quotes and comments, and use no other parameters",
  );
}

/**
 * Throws `SqliteError` if JavaScript has swallowed a backslash in `template` that was meant for SQL: one that begins
 * no escape sequence, or one in a path of Windows, such as that of `'C:\temp'`.
 */
export function checkEscapes(template: TemplateStringsArray): void {
  for (const [at, raw] of template.raw.entries()) {
    const single = raw.replaceAll("\\\\", "/");
    if (template[at] === undefined || /\\[^bfnrtvux0`${\n]|'[A-Za-z]:\\/.test(single)) {
      throw refusal("JavaScript would remove a backslash from this statement: write it as \\\\");
    }
  }
}

/** Throws `SqliteError` if `sql` changes a setting of one of `searchTables`. Some outlive a rollback. */
export function checkSearchSettings(sql: string, searchTables: readonly string[]): void {
  const plain = (name: string): string => name.toLowerCase().replaceAll(/[\s(),.;]/g, "_");
  const names = sql.replaceAll(quoted, (text) =>
    isComment(text) ? " " : ` ${plain(text.slice(1, -1))} `,
  );
  for (const [, table = "", list = ""] of names
    .toLowerCase()
    .matchAll(/\binto\s+(?:\w+\s*\.\s*)?([^\s(]+)[^(;]*\(([^)]*)/g)) {
    const columns = list.split(",").map((column) => column.trim());
    if (
      columns.includes("rank") &&
      columns.includes(table) &&
      searchTables.some((name) => plain(name) === table)
    ) {
      throw refusal(
        `a command cannot change the settings of ${table}: do that in a step of the schema`,
      );
    }
  }
}

/** The statements in `sql`, without their semicolons, and without the comments before them. */
export function statementsOf(sql: string): string[] {
  const masked = sql.replaceAll(quoted, (text) =>
    (isComment(text) ? " " : '"').repeat(text.length),
  );
  // The statements within a trigger have semicolons too.
  const statement = /create\s+(temp\w*\s+)?trigger\b.*?;\s*end\s*(?=;|$)|[^;\s][^;]*/gis;
  return Array.from(masked.matchAll(statement), ({ 0: text, index }) =>
    sql.slice(index, index + text.length),
  );
}

function isComment(text: string): boolean {
  return /^[-/]/.test(text);
}
