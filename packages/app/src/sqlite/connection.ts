import { constants, DatabaseSync, type SQLInputValue, type StatementSync } from "node:sqlite";
import { messageOf, type RaftError, shown } from "@quorate/core";
import { put } from "@quorate/typed";
import { SqliteError, type SqlValue, type SqlWriter } from "./api.ts";
import {
  checkContents,
  guardRowids,
  referencesOf,
  tablesWhere,
  unguardRowids,
} from "./contents.ts";
import { errcodeOf, faultIn } from "./faults.ts";
import {
  type Author,
  checkedWordsOf,
  checkStatement,
  isAllowed,
  replaceDateFunctions,
} from "./rules.ts";

/** The most that one statement returns. The limit on bytes also holds for each value and each row. */
const rowCountMax = 100_000;
const bytesMax = 32 * 1024 * 1024;
/**
 * The result codes that every replica gets for the same statement: an error in the SQL, a value that is too large,
 * a constraint, a wrong type, a refusal, and a wrong parameter. Any other, such as a full disk, is this replica's.
 */
const commonCodes: ReadonlySet<number> = new Set([1, 18, 19, 20, 23, 25]);
/** A wrong command to an FTS5 table has this code, although nothing is damaged. */
const wrongFtsCommand = 267;

/** What is added to SQLite's own words for a refusal. */
const refusalHints: Readonly<Record<Author, string>> = {
  own: "",
  step: ": a step may use only the program's own tables, and nothing that could differ between replicas",
  command:
    ": a command may use only the program's own tables, and nothing that could differ between replicas",
  query: ": a query cannot write, and may use only the program's own tables",
};

/** A statement of a command or a query. */
interface Prepared {
  readonly statement: StatementSync;
  readonly isWrite: boolean;
  readonly returnsRows: boolean;
}

type Row = Record<string, SqlValue>;

/** The connection to a replica's database, through which a program's SQL can do only what the rules allow. */
export class Connection {
  readonly database: DatabaseSync;
  /** The values and the counts of changes of the writes since the last `as` began. */
  writes: unknown[] = [];
  /** Is added to an error in the SQL, such as a missing table. It differs between replicas, so no function sees it. */
  hint = "";
  readonly #own = new Map<string, StatementSync>();
  /** A statement is authorized when it is prepared, so commands and queries share none. */
  #prepared = { command: new WeakMap<object, Prepared>(), query: new WeakMap<object, Prepared>() };
  readonly #handles = { command: this.#handleFor("command"), query: this.#handleFor("query") };
  #author: Author = "own";
  /** The tables, in lower case, to which the latest statement or step may write. */
  readonly #written = new Set<string>();
  #searchTables: readonly string[] = [];
  /** A failure of this replica, which the program may have caught. */
  #fault: RaftError | undefined;

  /** Throws SQLite's error. */
  constructor(path: string) {
    this.database = new DatabaseSync(path, {
      timeout: 1000,
      readBigInts: true,
      limits: { length: bytesMax },
    });
    replaceDateFunctions(this.database);
    const writing: readonly number[] = [
      constants.SQLITE_INSERT,
      constants.SQLITE_UPDATE,
      constants.SQLITE_DELETE,
    ];
    this.database.setAuthorizer((action, first, second, schema) => {
      if (writing.includes(action)) this.#written.add(String(first).toLowerCase());
      // The `rank` of FTS5 has settings that outlive a rollback, and reports a wrong command as a damaged file.
      const isRank =
        second === "rank" && this.#author !== "query" && this.#searchTables.includes(first ?? "");
      const isFine =
        !isRank && isAllowed(this.#author, action, first ?? "", second ?? "", schema ?? "");
      return isFine ? constants.SQLITE_OK : constants.SQLITE_DENY;
    });
  }

  /** One of Quorate's own statements. Each returns bigints, since a number may not hold the last rowid. */
  own(sql: string): StatementSync {
    return this.#own.getOrInsertComputed(sql, () => this.database.prepare(sql));
  }

  /** Runs a function of the program's. Whatever that catches, this throws `storage_failed` after a fault. */
  as<T>(author: "command" | "query", work: (db: SqlWriter) => T): T {
    try {
      return this.#during(author, () => work(this.#handles[author]));
    } catch (error) {
      if (error instanceof SqliteError && error.errcode === 1) error.message += this.hint;
      throw error;
    }
  }

  /** Whether `error` is the fault of this replica that `as` or `runStep` has just thrown. */
  isFault(error: unknown): boolean {
    return this.#fault !== undefined && error === this.#fault;
  }

  /** Runs the statements of a step of the schema, in a transaction with foreign keys off. Throws as `as` does. */
  runStep(sql: string): void {
    const { database } = this;
    const phase = <T>(author: Author, work: () => T): T =>
      this.#during(author, () => this.#guarded(work));
    this.#prepared = { command: new WeakMap(), query: new WeakMap() };
    const earlierKeys = phase("own", () => {
      checkedWordsOf(sql);
      unguardRowids(database);
      return new Set(referencesOf(database).map(({ key }) => key));
    });
    this.#written.clear();
    phase("step", () => database.exec(sql));
    phase("own", () => {
      const touched = referencesOf(database).filter(
        ({ child, parent, key }) =>
          this.#written.has(child) || this.#written.has(parent) || !earlierKeys.has(key),
      );
      checkContents(database, touched);
      this.guard();
    });
  }

  /** Fits the rules to the tables. This must precede the first command. */
  guard(): void {
    guardRowids(this.database);
    this.#searchTables = tablesWhere(this.database, "type = 'virtual'");
  }

  #during<T>(author: Author, work: () => T): T {
    [this.#author, this.#fault, this.writes] = [author, undefined, []];
    try {
      return work();
    } finally {
      this.#author = "own";
      // A fault takes the place of any result, and of any error.
      this.#throwFault();
    }
  }

  #throwFault(): void {
    if (this.#fault !== undefined) throw this.#fault;
  }

  #handleFor(author: "command" | "query"): SqlWriter {
    const run = (sql: TemplateStringsArray, values: readonly unknown[], rowsMax: number) => {
      if (this.#author !== author) {
        throw new TypeError("db can be used only until its function returns");
      }
      return this.#guarded(() =>
        this.#execute(this.#prepare(author, sql, values.length), values.map(bound), rowsMax),
      );
    };
    const handle = {
      run: (sql: TemplateStringsArray, ...values: unknown[]) => ({
        changes: run(sql, values, 0).changes,
      }),
      get: (sql: TemplateStringsArray, ...values: unknown[]) => run(sql, values, 1).rows[0],
      all: (sql: TemplateStringsArray, ...values: unknown[]) => run(sql, values, Infinity).rows,
    };
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only the caller knows its columns
    return Object.freeze(handle) as SqlWriter;
  }

  #prepare(author: "command" | "query", sql: TemplateStringsArray, valueCount: number): Prepared {
    const known = this.#prepared[author].get(sql);
    if (known !== undefined) return known;
    if (!Array.isArray(sql?.raw) || !Object.isFrozen(sql)) {
      throw new TypeError(
        "write the statement as a tagged template, without parentheses: db.run`…`",
      );
    }
    const text = sql.join(" ? ");
    const words = checkedWordsOf(text);
    checkStatement(words, valueCount);
    this.#written.clear();
    const statement = this.database.prepare(text);
    const [isWrite, returnsRows] = [this.#written.size > 0, statement.columns().length > 0];
    return this.#prepared[author].getOrInsert(sql, { statement, isWrite, returnsRows });
  }

  /** Keeps the first `rowsMax` rows. A write runs to its end, where its constraints are checked. */
  #execute(
    { statement, isWrite, returnsRows }: Prepared,
    values: SQLInputValue[],
    rowsMax: number,
  ) {
    const rows: Row[] = [];
    let [changes, bytes] = [0, 0];
    if (returnsRows) {
      for (const found of statement.iterate(...values)) {
        if (isWrite) changes += 1;
        if (rows.length < rowsMax) bytes += addRow(rows, found);
        if (rows.length > rowCountMax || bytes > bytesMax) {
          throw new RangeError(
            `a statement returns at most ${rowCountMax} rows and ${bytesMax} bytes: add a LIMIT`,
          );
        }
        if (!isWrite && rows.length >= rowsMax) break;
      }
    } else changes = Number(statement.run(...values).changes);
    if (isWrite) this.writes.push(changes, ...values);
    return { rows, changes };
  }

  /** Tells the errors of the SQL from the faults of this replica, after which nothing more runs. */
  #guarded<T>(work: () => T): T {
    this.#throwFault();
    try {
      return work();
    } catch (error) {
      const errcode = errcodeOf(error);
      const isCommon =
        errcode === undefined || errcode === wrongFtsCommand || commonCodes.has(errcode & 0xff);
      if (!isCommon || (this.#author !== "query" && !this.database.isTransaction)) {
        throw (this.#fault = faultIn(String(this.database.location()), error));
      }
      if (errcode === undefined || error instanceof SqliteError) throw error;
      const message = messageOf(error);
      const isRefused = /not authorized|is prohibited/.test(message);
      throw new SqliteError(isRefused ? message + refusalHints[this.#author] : message, errcode);
    }
  }
}

/** `value` as SQLite must get it. Left alone, a whole number would be a `REAL`, and a `Date` would be `NULL`. */
function bound(value: unknown): SQLInputValue {
  if (typeof value === "boolean" || Number.isSafeInteger(value)) return BigInt(Number(value));
  if (typeof value === "number" && !Number.isNaN(value)) return value;
  if (typeof value === "string" && value.isWellFormed()) return value;
  if (value === null || typeof value === "bigint" || value instanceof Uint8Array) return value;
  const kind = typeof value === "string" ? "a string with half a character" : shown(value);
  throw new TypeError(
    `a statement takes null, booleans, numbers, bigints, strings and Uint8Arrays: got ${kind}`,
  );
}

/** Adds `found` to `rows` as an ordinary object, and returns roughly how many bytes it has. */
function addRow(rows: Row[], found: Row): number {
  const row: Row = {};
  let bytes = 0;
  for (const [name, value] of Object.entries(found)) {
    const isSmall = typeof value === "bigint" && Number.isSafeInteger(Number(value));
    put(row, name, isSmall ? Number(value) : value);
    bytes += typeof value === "string" || value instanceof Uint8Array ? 8 + value.length : 8;
  }
  rows.push(row);
  return bytes;
}
