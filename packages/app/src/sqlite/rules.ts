// Which SQL may run. What is refused could end the transaction of a batch, or differ between replicas.
import { constants, DatabaseSync, type SQLOutputValue, type StatementSync } from "node:sqlite";
import { SqliteError } from "./api.ts";
import { errcodeOf } from "./faults.ts";

/** Whose statements a connection is running. Quorate's own may do anything. */
export type Author = "own" | "step" | "command" | "query";

/** SQLite's result code for what is not authorized. */
const notAuthorized = 23;

const dateFunctions = [
  "date",
  "time",
  "datetime",
  "julianday",
  "unixepoch",
  "strftime",
  "timediff",
];
/** The functions whose results depend only on their arguments, and on the rows of their statement. */
const exactFunctions = new Set([
  ...dateFunctions,
  ...`-> ->> abs avg bm25 ceil ceiling char coalesce concat concat_ws count cume_dist dense_rank first_value floor
    format glob group_concat hex highlight if ifnull iif instr lag last_value lead length like likelihood likely lower
    ltrim match max median min mod nth_value ntile nullif octet_length percent_rank percentile percentile_cont
    percentile_disc pi printf quote rank replace round row_number rtrim sign snippet sqrt string_agg substr substring
    sum total trim trunc typeof unhex unicode unistr unistr_quote unlikely upper zeroblob`.split(
    /\s+/,
  ),
]);
/** The last digit of these depends on the platform's library, so they are only for queries. */
const inexactFunction = /^(a?(sin|cos|tan)h?|atan2|degrees|radians|exp|ln|log(2|10)?|pow|power)$/;
/** `ALTER TABLE` calls these. */
const alteringFunction = /^sqlite_(rename|drop|add|find|fail)/;
/** The tables of Quorate and of SQLite, and those that describe the file or the connection. */
const hiddenTable = /^(quorate_|sqlite_|pragma_|dbstat$)/i;
/** A change of the schema uses these. */
const schemaTable = /^(sqlite_((temp_)?(master|schema)|sequence|stat\d)|pragma_quick_check)$/i;

/** Whether `author` may do `action`, with the details that SQLite gives its authorizer. */
export function isAllowed(
  author: Author,
  action: number,
  first: string,
  second: string,
  schema: string,
): boolean {
  const isStep = author === "step";
  const isOpen = (table: string): boolean =>
    !hiddenTable.test(table) || (isStep && schemaTable.test(table));
  if (author === "own") return true;
  switch (action) {
    case constants.SQLITE_SELECT:
    case constants.SQLITE_RECURSIVE:
      return true;
    case constants.SQLITE_READ:
      return isOpen(first);
    case constants.SQLITE_INSERT:
    case constants.SQLITE_UPDATE:
    case constants.SQLITE_DELETE:
      return author !== "query" && isOpen(first);
    case constants.SQLITE_FUNCTION:
      return isListed(author, second.toLowerCase());
    case constants.SQLITE_PRAGMA:
      // FTS5 and `ALTER TABLE` use these. No statement of a command or a query can be a pragma itself.
      return first === "data_version" || (isStep && first === "quick_check");
    case constants.SQLITE_CREATE_VTABLE:
      return isStep && schema === "main" && isOpen(first) && second.toLowerCase() === "fts5";
    case constants.SQLITE_ALTER_TABLE:
      return isStep && isOpen(second);
    case constants.SQLITE_REINDEX:
      return isStep;
    case constants.SQLITE_CREATE_INDEX:
    case constants.SQLITE_CREATE_TRIGGER:
    case constants.SQLITE_DROP_INDEX:
    case constants.SQLITE_DROP_TRIGGER:
      return isStep && schema === "main" && isOpen(second);
    case constants.SQLITE_CREATE_TABLE:
    case constants.SQLITE_CREATE_VIEW:
    case constants.SQLITE_DROP_TABLE:
    case constants.SQLITE_DROP_VIEW:
    case constants.SQLITE_DROP_VTABLE:
      return isStep && schema === "main" && isOpen(first);
    default:
      return false;
  }
}

/** Whether only a query may call the function `name`. */
export function isInexact(name: string): boolean {
  return inexactFunction.test(name.toLowerCase());
}

function isListed(author: Author, name: string): boolean {
  if (exactFunctions.has(name) || name.startsWith("json")) return true;
  return author === "query" ? isInexact(name) : author === "step" && alteringFunction.test(name);
}

/** The error for SQL that Quorate refuses. */
export function refusal(reason: string): SqliteError {
  return new SqliteError(reason, notAuthorized);
}

/** The connection that computes dates, and its statements by the name of a function and the number of its arguments. */
let dates:
  | { readonly database: DatabaseSync; readonly statements: Map<string, StatementSync> }
  | undefined;

/**
 * Replaces the date functions of `database`. No authorizer sees whether an argument is `'now'` or `'localtime'`.
 * SQLite itself refuses those in a generated column, so the replacements compute their results in one.
 */
export function replaceDateFunctions(database: DatabaseSync): void {
  const options = { deterministic: true, varargs: true, useBigIntArguments: true };
  for (const name of dateFunctions) {
    database.function(name, options, (...args) => dateOf(name, args));
  }
}

function dateOf(name: string, args: SQLOutputValue[]): SQLOutputValue {
  const { database, statements } = (dates ??= {
    database: new DatabaseSync(":memory:", { readBigInts: true }),
    statements: new Map<string, StatementSync>(),
  });
  try {
    const statement = statements.getOrInsertComputed(`${name}_${args.length}`, (table) => {
      const columns = args.map((_, at) => `a${at}`);
      const all = ["id INTEGER PRIMARY KEY", ...columns, `result AS (${name}(${columns.join()}))`];
      database.exec(`CREATE TABLE ${table} (${all.join()})`);
      return database.prepare(
        `REPLACE INTO ${table} VALUES (1${",?".repeat(args.length)}) RETURNING result`,
      );
    });
    return statement.all(...args)[0]?.["result"] ?? null;
  } catch (error) {
    // A lack of memory is no result of the function.
    if (errcodeOf(error) !== 1) throw error;
    throw refusal(
      `${name}() must get a time, and depend on neither the clock nor the time zone: pass the time as an argument`,
    );
  }
}
