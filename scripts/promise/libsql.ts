// Programs of 0.10.0 import the native package `libsql`. This is as much of it as they need in order to compile and
// to run, on `node:sqlite`. Delete it, and its use in programs.ts, once the last release no longer has such programs.
import { DatabaseSync } from "node:sqlite";

interface Statement {
  run(...values: unknown[]): unknown;
  all(...values: unknown[]): unknown[];
  /** Makes each row an array. */
  raw(): Statement;
  /** Makes each row its first value. */
  pluck(): Statement;
}

class Database {
  /** Nothing throws this, so a statement that fails stops the program. */
  static readonly SqliteError: new () => Error & { code: string } = class extends Error {
    code = "";
  };

  readonly #inner: DatabaseSync;

  constructor(path: string, _options?: object) {
    this.#inner = new DatabaseSync(path);
  }

  get inTransaction(): boolean {
    return this.#inner.isTransaction;
  }

  exec(sql: string): void {
    this.#inner.exec(sql);
  }

  prepare(sql: string): Statement {
    const inner = this.#inner.prepare(sql);
    const shaped = (shape: (row: object) => unknown): Statement => {
      const all = (...values: unknown[]): unknown[] =>
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- SQLite checks the values
        inner.all(...(values.flat() as never[])).map(shape);
      return { all, run: all, raw: () => shaped(valuesOf), pluck: () => shaped(firstOf) };
    };
    return shaped((row) => row);
  }

  transaction<Result>(work: () => Result): () => Result {
    return () => {
      this.exec("BEGIN");
      try {
        const result = work();
        this.exec("COMMIT");
        return result;
      } finally {
        if (this.inTransaction) this.exec("ROLLBACK");
      }
    };
  }

  close(): void {
    this.#inner.close();
  }
}

/** `libsql` returns a blob as an `ArrayBuffer`. */
function valuesOf(row: object): unknown[] {
  return Object.values(row).map((value: unknown) =>
    value instanceof Uint8Array ? value.slice().buffer : value,
  );
}

function firstOf(row: object): unknown {
  return valuesOf(row)[0];
}

type Instance = Database;

// oxlint-disable-next-line typescript/no-namespace -- the programs name the type `Database.Database`
declare namespace Database {
  type Database = Instance;
}

// oxlint-disable-next-line import/no-default-export -- as the package has it
export default Database;
