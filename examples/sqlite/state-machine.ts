import Database from "libsql";
import type { DurableBatch, DurableSnapshots, DurableStateMachine, Entry } from "quorate";
import {
  commandFlaw,
  decodeCommand,
  encode,
  isStatement,
  type Result,
  type Statement,
} from "./commands.ts";
import { DatabaseFiles } from "./files.ts";

const ownTables = `
  CREATE TABLE IF NOT EXISTS raft_applied AS SELECT 0 AS log_index;
  CREATE TABLE IF NOT EXISTS raft_sessions (key TEXT PRIMARY KEY, value BLOB NOT NULL);
`;

/** Every replica gets these errors from the same statement. A full disk, say, is not among them. */
const statementErrors = /^SQLITE_(ERROR|CONSTRAINT|MISMATCH|TOOBIG)/;

/** A state machine whose state is a SQLite database, and whose commands are transactions. */
export class SqliteMachine implements DurableStateMachine<Statement, unknown[]> {
  readonly #files: DatabaseFiles;

  /** Commands are parsed into strings and numbers, so the replica may free their bytes. */
  readonly keepsCommands = false;

  readonly commandFlaw = commandFlaw;

  readonly snapshots: DurableSnapshots = {
    kind: "durable",
    // Commits are not synced, because the log can repeat them. The replica asks before it shortens the log.
    appliedIndex: async () => {
      const [index] = this.#column("SELECT log_index FROM raft_applied");
      await this.#files.sync();
      return Number(index);
    },
    pin: async () => this.#files.pin(),
    restore: (chunks, index) => this.#files.replace(chunks, savingIndex(index)),
  };

  /** Keeps the database in `folder`, which must hold nothing else. */
  constructor(folder: string) {
    this.#files = new DatabaseFiles(folder, ownTables);
  }

  /** Commits the commands, their sessions and their index together, so a crash keeps all or none. */
  apply(entries: readonly Entry[], batch: DurableBatch): Uint8Array[] {
    const { database } = this.#files;
    database.exec("BEGIN IMMEDIATE");
    try {
      const results = entries.map(({ data }) => encode(this.#execute(decodeCommand(data))));
      for (const { key, value } of batch.sessionChanges(results)) {
        if (value === undefined) this.#run("DELETE FROM raft_sessions WHERE key = ?", key);
        else this.#run("REPLACE INTO raft_sessions VALUES (?, ?)", key, Buffer.from(value));
      }
      database.exec(`${savingIndex(batch.index)}; COMMIT`);
      return results;
    } finally {
      if (database.inTransaction) database.exec("ROLLBACK");
    }
  }

  /** Returns the rows of a SELECT. As a subquery, the statement cannot change this replica alone. */
  query(statement: Statement): unknown[] {
    if (!isStatement(statement)) throw new TypeError("a query takes only texts, numbers and null");
    const [sql, ...values] = statement;
    return this.#run(`SELECT * FROM (${sql}\n)`, ...values);
  }

  /** Returns what `exactlyOnce` has saved through `apply`, after a start or a restore. */
  sessionRecords(): Uint8Array[] {
    const values = this.#column("SELECT hex(value) FROM raft_sessions");
    return values.map((value) => Buffer.from(String(value), "hex"));
  }

  /** Call this after the replica has closed. */
  close(): void {
    this.#files.close();
  }

  /** Runs all statements of a command, or none. Only a local fault throws, which stops the replica. */
  #execute(statements: readonly Statement[]): Result {
    const { database } = this.#files;
    database.exec("SAVEPOINT command");
    try {
      let rows: unknown[] = [];
      for (const statement of statements) rows = this.#run(...statement);
      database.exec("RELEASE command");
      return { rows };
    } catch (error) {
      if (!(error instanceof Database.SqliteError && statementErrors.test(error.code))) throw error;
      database.exec("ROLLBACK TO command; RELEASE command");
      return { error: error.message };
    }
  }

  /** Statements are not cached: libsql would fill in a missing value from the previous call. */
  #run(sql: string, ...values: unknown[]): unknown[] {
    return this.#files.database.prepare(sql).all(values);
  }

  #column(sql: string): unknown[] {
    return this.#files.database.prepare(sql).pluck().all();
  }
}

function savingIndex(index: number): string {
  return `UPDATE raft_applied SET log_index = ${index}`;
}
