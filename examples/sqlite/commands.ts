// What goes into the log, and what must be kept out of it.

/** What a statement can take and return. Use SQLite's `hex` and `unhex` for blobs. */
export type Value = string | number | null;

/** One SQL statement, and a value for each `?` in it. A command is a list of statements, as JSON. */
export type Statement = readonly [sql: string, ...values: Value[]];

/** The result of a command: the rows of its last statement, or why the command has changed nothing. */
export type Result = { readonly rows: unknown[] } | { readonly error: string };

/** Encodes a command or a result. */
export function encode(value: readonly Statement[] | Result): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

const decoder = new TextDecoder();

/** Decodes a command that has passed `commandFlaw`. */
export function decodeCommand(bytes: Uint8Array): readonly Statement[] {
  // oxlint-disable-next-line typescript/no-unsafe-return -- commandFlaw checks the shape
  return JSON.parse(decoder.decode(bytes));
}

/** Decodes a result of the state machine. */
export function decodeResult(bytes: Uint8Array): Result {
  // oxlint-disable-next-line typescript/no-unsafe-return -- only the state machine writes results
  return JSON.parse(decoder.decode(bytes));
}

/** These patterns catch the usual mistakes of a program. They do not make a stranger's SQL safe. */
const mistakes: readonly (readonly [pattern: RegExp, reason: string])[] = [
  [
    /^(?!\s*(select|with|insert|replace|update|delete|create|alter|drop)\b)/i,
    "must read or change tables",
  ],
  [/\b(random|randomblob|uuid)\s*\(/i, "depends on chance, so pass the value instead"],
  [
    /\b(date|time|datetime|timediff|julianday|unixepoch|strftime)\s*\(|\bcurrent_(date|time|timestamp)\b/i,
    "may depend on the clock, so pass the time instead",
  ],
  [
    /\b(changes|total_changes|last_insert_rowid)\s*\(|\bcreate\s+temp|\btemp\./i,
    "depends on the connection, which a restart resets",
  ],
  [/\b(rollback|deferred)\b/i, "could undo the other commands of its batch"],
  [/\braft_/i, "uses a table of the state machine"],
];

/** Says why `command` could stop the replicas, or could have different effects on them. */
export function commandFlaw(command: Uint8Array): string | undefined {
  let statements: unknown;
  try {
    statements = decodeCommand(command);
  } catch {
    return "a command must be JSON";
  }
  if (!Array.isArray(statements) || !statements.every(isStatement)) {
    return "a command must be a list of [sql, ...values], with strings, numbers and null as values";
  }
  for (const [sql] of statements) {
    const mistake = mistakes.find(([pattern]) => pattern.test(sql));
    if (mistake !== undefined) return `this statement ${mistake[1]}: ${sql}`;
  }
  return undefined;
}

/** Whether libsql can take `given`. It ends the process at a boolean, and cuts a text at a zero byte. */
export function isStatement(given: unknown): given is Statement {
  return Array.isArray(given) && typeof given[0] === "string" && given.every(isValue);
}

function isValue(given: unknown): boolean {
  return typeof given === "string"
    ? !given.includes("\0")
    : given === null || typeof given === "number";
}
