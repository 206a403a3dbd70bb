import { constants, DatabaseSync, type StatementSync } from "node:sqlite";
import { messageOf, RaftError, shortened } from "@quorate/core";
import { SqliteError, type SqlWriter } from "./api.ts";
import {
  checkContents,
  guardRowids,
  referencesOf,
  rowidQueries,
  type RowidQuery,
  rowidRefusal,
  searchRowidQueries,
  tablesWhere,
  unguardRowids,
} from "./contents.ts";
import { errcodeOf, faultIn } from "./faults.ts";
import { checkReach, type HiddenPages, hiddenPagesOf } from "./reach.ts";
import { bound, bytesMax, type Executable, execute, type Outcome } from "./rows.ts";
import { type Author, isAllowed, isInexact, refusal, replaceDateFunctions } from "./rules.ts";
import {
  checkedWordsOf,
  checkEscapes,
  checkSearchSettings,
  checkStatement,
  statementsOf,
} from "./text.ts";
import type { WriteChecksum } from "./write-checksum.ts";

/**
 * The result codes that every replica gets for the same statement: an error in the SQL, a value that is too large,
 * a constraint, a wrong type, a refusal, and a wrong parameter. Any other, such as a full disk, is this replica's.
 */
const commonCodes: ReadonlySet<number> = new Set([1, 18, 19, 20, 23, 25]);
/** A wrong command to an FTS5 table has this code, although nothing is damaged. */
const wrongFtsCommand = 267;

const writing: readonly number[] = [
  constants.SQLITE_INSERT,
  constants.SQLITE_UPDATE,
  constants.SQLITE_DELETE,
];

/** What is added to SQLite's own words for a refusal. */
const refusalHints: Readonly<Record<Author, string>> = {
  own: "",
  step: ": a step may use only the program's own tables, and nothing that could differ between replicas",
  command:
    ": a command may use only the program's own tables, and nothing that could differ between replicas",
  query: ": a query cannot write, and may use only the program's own tables",
};

interface Prepared extends Executable {
  readonly valueCount: number;
  /** Whether it may write to an FTS5 table. */
  readonly writesSearch: boolean;
  /** Whether it uses the `rank` of one, which only a query may. */
  readonly readsRank: boolean;
}

/**
 * The connection to a replica's database, through which a program's SQL can do only what the rules allow. What a
 * statement does never depends on what this connection has run before, since that differs between replicas.
 */
export class Connection {
  readonly database: DatabaseSync;
  /** Is added to an error in the SQL, such as a missing table. It differs between replicas, so no function sees it. */
  hint = "";
  readonly #own = new Map<string, StatementSync>();
  /** A statement is authorized when it is prepared, so commands and queries share none. */
  #prepared = newCaches();
  readonly #handles = { command: this.#handleFor("command"), query: this.#handleFor("query") };
  /** The format of the group, whose rules apply. packages/typed/FORMAT.md lists them. */
  #format = 1;
  #author: Author = "own";
  /** What the authorizer has seen of the latest statement or step. The tables that it may write are in lower case. */
  readonly #seen = { written: new Set<string>(), triggers: new Set<string>(), readsRank: false };
  #search: { readonly tables: readonly string[]; readonly rowidQueries: readonly string[] } = {
    tables: [],
    rowidQueries: [],
  };
  /** What is read from the schema when it is first needed after a change. A step may have thousands of statements. */
  #known: { hiddenPages?: HiddenPages; rowidQueries?: readonly RowidQuery[] } = {};
  /** Whether the running statement of a step must not read `rootpage`, which differs between replicas. */
  #hidesRootPages = false;
  /** The state of the running function of the program's. */
  #call: {
    readonly writes?: WriteChecksum | undefined;
    hasWrittenSearch?: boolean;
    isExecuting?: boolean;
    isTainted?: boolean;
  } = {};
  /** The error that ends that function even if it is caught. A `RaftError` is a fault of this replica. */
  #fatal: Error | undefined;

  /** Throws SQLite's error. */
  constructor(path: string) {
    this.database = new DatabaseSync(path, {
      timeout: 1000,
      readBigInts: true,
      limits: { length: bytesMax },
    });
    replaceDateFunctions(this.database);
    this.database.setAuthorizer((action, first, second, schema, inner) => {
      if (writing.includes(action)) this.#seen.written.add(String(first).toLowerCase());
      if (inner !== null) this.#seen.triggers.add(inner);
      // FTS5 prepares statements on the view with its content, and would use them for commands too.
      const isOfView =
        inner !== null && action === constants.SQLITE_FUNCTION && this.#call.isExecuting === true;
      if (isOfView && this.#author === "query" && isInexact(second ?? "")) {
        this.#call.isTainted = true;
      }
      // The `rank` of FTS5 has settings that outlive a rollback, and reports a wrong command as a damaged file.
      const isRank = second === "rank" && this.#search.tables.includes(first ?? "");
      this.#seen.readsRank ||= isRank;
      // The bytecode does not show what FTS5 reads as its content.
      const isRootPage = this.#hidesRootPages && first === "sqlite_master" && second === "rootpage";
      const isHidden = isRank
        ? this.#author !== "query"
        : isRootPage && action === constants.SQLITE_READ;
      const isFine =
        !isHidden && isAllowed(this.#author, action, first ?? "", second ?? "", schema ?? "");
      return isFine ? constants.SQLITE_OK : constants.SQLITE_DENY;
    });
  }

  /** One of Quorate's own statements. Each returns bigints, since a number may not hold the last rowid. */
  own(sql: string): StatementSync {
    return this.#own.getOrInsertComputed(sql, () => this.database.prepare(sql));
  }

  /** From now on, the rules of `format` apply. */
  useFormat(format: number): void {
    [this.#format, this.#prepared] = [format, newCaches()];
  }

  /**
   * Runs a function of the program's, and adds its writes to `writes`. A command must run in a savepoint. Whatever
   * the function catches, this throws `storage_failed` or `corrupt` after a fault.
   */
  as<T>(author: "command" | "query", work: (db: SqlWriter) => T, writes?: WriteChecksum): T {
    const call = (this.#call = { writes, hasWrittenSearch: false, isTainted: false });
    try {
      const result = this.#during(author, () => work(this.#handles[author]));
      // FTS5 writes its index at the next savepoint, and an error of that must be this command's.
      if (call.hasWrittenSearch) this.#guarded(() => this.own("SAVEPOINT flush").run(), author);
      return result;
    } catch (error) {
      if (error instanceof SqliteError && error.errcode === 1) error.message += this.hint;
      throw error;
    } finally {
      if (call.isTainted) this.reset();
    }
  }

  /** Whether `error` is the fault of this replica that `as` or `runStep` has just thrown. */
  isFault(error: unknown): boolean {
    return error instanceof RaftError && error === this.#fatal;
  }

  /**
   * Runs the statements of a step of the schema, in a transaction with foreign keys off. Throws as `as` does.
   * `reset` must follow the end of that transaction.
   */
  runStep(sql: string): void {
    const { database } = this;
    const earlierKeys = this.#phase("own", () => {
      checkedWordsOf(sql);
      unguardRowids(database);
      return new Set(referencesOf(database).map(({ key }) => key));
    });
    const written = new Set<string>();
    for (const statement of this.#format === 1 ? [sql] : statementsOf(sql)) {
      this.#seen.written.clear();
      try {
        if (this.#format === 1) this.#phase("step", () => database.exec(statement));
        else this.#runChecked(statement);
      } catch (error) {
        if (error instanceof SqliteError) {
          error.message += `, in ${shortened(statement.trim().replaceAll(/\s+/g, " "), 120)}`;
        }
        throw error;
      }
      for (const table of this.#seen.written) written.add(table);
    }
    this.#phase("own", () => {
      const touched = referencesOf(database).filter(
        ({ child, parent, key }) =>
          written.has(child) || written.has(parent) || !earlierKeys.has(key),
      );
      checkContents(database, touched);
      this.guard();
      this.own("SAVEPOINT flush").run();
    });
  }

  /** Fits the rules to the tables. This must precede the first command. */
  guard(): void {
    guardRowids(this.database);
    this.#readSchema();
  }

  /** Makes this connection like a new one: SQLite reads the schema again, and FTS5 its settings. */
  reset(): void {
    this.#prepared = newCaches();
    this.database.exec("PRAGMA writable_schema = RESET");
    this.#readSchema();
  }

  #readSchema(): void {
    const tables = tablesWhere(this.database, "type = 'virtual'");
    this.#search = { tables, rowidQueries: searchRowidQueries(this.database) };
    this.#known = {};
  }

  /** Runs one statement of a step by the rules of format 2. */
  #runChecked(sql: string): void {
    const { database } = this;
    // These read the schema, but pass none of it on.
    const isOfSchema = /^(alter|drop)\b/i.test(sql);
    if (!isOfSchema) this.#phase("step", () => this.#checkReach(sql));
    this.#hidesRootPages = !isOfSchema;
    try {
      this.#phase("step", () => database.exec(sql));
    } finally {
      this.#hidesRootPages = false;
    }
    const written = new Set(this.#seen.written);
    this.#phase("own", () => {
      if (!isOfSchema && [...written].some((table) => table.startsWith("sqlite_stat"))) {
        throw refusal("a step cannot change the statistics of SQLite");
      }
      if (isOfSchema || /^create\b/i.test(sql)) this.#readSchema();
      else if (this.#hasRowidAboveLimit(written)) throw rowidRefusal();
      if (this.#hasGreatestSearchRowid()) throw rowidRefusal();
    });
  }

  /** Throws `SqliteError` if `sql`, or a trigger that it fires, reaches what differs between replicas. */
  #checkReach(sql: string): void {
    const { database } = this;
    const [author, { tables }] = [this.#author, this.#search];
    this.#seen.triggers.clear();
    // A pragma takes effect as soon as it is prepared, so this statement too must pass the authorizer.
    const program = database.prepare(`EXPLAIN ${sql}`).all();
    this.#author = "own";
    try {
      checkReach(database, program, tables, (this.#known.hiddenPages ??= hiddenPagesOf(database)));
      if (author !== "command" || tables.length === 0) return;
      checkSearchSettings(sql, tables);
      for (const name of [...this.#seen.triggers]) {
        const trigger = this.own(
          "SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND name = ?",
        ).get(name);
        checkSearchSettings(String(trigger?.["sql"] ?? ""), tables);
      }
    } finally {
      this.#author = author;
    }
  }

  #hasRowidAboveLimit(tables: ReadonlySet<string>): boolean {
    const queries = (this.#known.rowidQueries ??= rowidQueries(this.database));
    return queries.some(({ table, sql }) => tables.has(table) && this.own(sql).get() !== undefined);
  }

  #hasGreatestSearchRowid(): boolean {
    return this.#search.rowidQueries.some((sql) => this.own(sql).get() !== undefined);
  }

  #phase<T>(author: Author, work: () => T): T {
    return this.#during(author, () => this.#guarded(work, author));
  }

  #during<T>(author: Author, work: () => T): T {
    [this.#author, this.#fatal] = [author, undefined];
    try {
      return work();
    } finally {
      this.#author = "own";
      // That error takes the place of any result, and of any other error.
      this.#throwFatal();
    }
  }

  #throwFatal(): void {
    if (this.#fatal !== undefined) throw this.#fatal;
  }

  #handleFor(author: "command" | "query"): SqlWriter {
    const run = (sql: TemplateStringsArray, values: readonly unknown[], rowsMax: number) => {
      if (this.#author !== author) {
        throw new TypeError("db can be used only until its function returns");
      }
      return this.#guarded(
        () => this.#execute(this.#prepare(author, sql, values.length), values, rowsMax),
        author,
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
    if (known?.valueCount === valueCount) return known;
    if (!Array.isArray(sql?.raw) || !Object.isFrozen(sql)) {
      throw new TypeError(
        "write the statement as a tagged template, without parentheses: db.run`…`",
      );
    }
    if (this.#format > 1) checkEscapes(sql);
    const text = sql.join(" ? ");
    checkStatement(checkedWordsOf(text), valueCount);
    const { written } = this.#seen;
    written.clear();
    this.#seen.readsRank = false;
    const statement = this.database.prepare(text);
    const writesSearch = this.#search.tables.some((table) => written.has(table.toLowerCase()));
    const prepared = {
      statement,
      valueCount,
      isWrite: written.size > 0,
      returnsRows: statement.columns().length > 0,
      writesSearch,
      readsRank: this.#seen.readsRank,
    };
    if (this.#format > 1) this.#checkReach(text);
    this.#prepared[author].set(sql, prepared);
    return prepared;
  }

  #execute(prepared: Prepared, given: readonly unknown[], rowsMax: number): Outcome {
    const [call, values] = [this.#call, given.map(bound)];
    call.hasWrittenSearch ||= prepared.writesSearch;
    call.isExecuting = true;
    try {
      const outcome = execute(prepared, values, rowsMax);
      if (prepared.isWrite) call.writes?.add(outcome.changes, values);
      return outcome;
    } catch (error) {
      // FTS5 sorts by `rank` in a statement of its own, whose code for a wrong index becomes that of a damaged file.
      if (!prepared.readsRank || errcodeOf(error) !== (wrongFtsCommand & 0xff)) throw error;
      throw new SqliteError(messageOf(error), wrongFtsCommand);
    } finally {
      call.isExecuting = false;
      // The statement may have drawn rowids at random, and only the rollback of the command undoes it.
      if (prepared.writesSearch && this.#format > 1 && this.#hasGreatestSearchRowid()) {
        this.#fatal = rowidRefusal();
      }
    }
  }

  /** Tells the errors of the SQL from the faults of this replica, after which nothing more runs. */
  #guarded<T>(work: () => T, author: Author): T {
    this.#throwFatal();
    try {
      return work();
    } catch (error) {
      const errcode = errcodeOf(error);
      const isCommon =
        errcode === undefined || errcode === wrongFtsCommand || commonCodes.has(errcode & 0xff);
      if (!isCommon || (author !== "query" && !this.database.isTransaction)) {
        throw (this.#fatal = faultIn(String(this.database.location()), error));
      }
      if (errcode === undefined || error instanceof SqliteError) throw error;
      const message = messageOf(error);
      const isRefused = /not authorized|is prohibited/.test(message);
      throw new SqliteError(isRefused ? message + refusalHints[author] : message, errcode);
    }
  }
}

function newCaches(): Readonly<Record<"command" | "query", WeakMap<object, Prepared>>> {
  return { command: new WeakMap(), query: new WeakMap() };
}
