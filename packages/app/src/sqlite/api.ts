// What the commands and queries of `replicatedSqlite` see.
import { recognizeCopies } from "@quorate/core";

/** A value that a statement returns. An integer is a `bigint` only if a `number` cannot hold it. */
export type SqlValue = null | number | bigint | string | Uint8Array;

/** A value for a statement. A whole number is an `INTEGER`, and a boolean is 0 or 1. */
export type SqlInput = SqlValue | boolean;

/**
 * What a query can do with the database. Each method is a tag for a template that has one statement. The values in
 * the template are bound as parameters, and never become SQL.
 */
export interface SqlReader {
  /** Returns the first row, if there is one. */
  get<Row = Record<string, SqlValue>>(
    sql: TemplateStringsArray,
    ...values: SqlInput[]
  ): Row | undefined;
  /** Returns all rows. Throws `RangeError` if they are more than 100,000, or have more than 32 MiB. */
  all<Row = Record<string, SqlValue>>(sql: TemplateStringsArray, ...values: SqlInput[]): Row[];
}

/** What a command can do with the database. To learn the id of a new row, use `RETURNING` with `get`. */
export interface SqlWriter extends SqlReader {
  /** Runs a statement, and returns how many rows it has inserted, updated or deleted. */
  run(sql: TemplateStringsArray, ...values: SqlInput[]): { readonly changes: number };
}

/** What a statement throws if SQLite or Quorate refuses it. Every replica throws it for the same statement. */
export class SqliteError extends Error {
  static {
    recognizeCopies(this, "SqliteError");
  }

  override readonly name = "SqliteError";
  /** SQLite's extended result code, such as 275 for a failed `CHECK`, or 2067 for a duplicate in a `UNIQUE` column. */
  readonly errcode: number;

  constructor(message: string, errcode: number) {
    super(message);
    this.errcode = errcode;
  }
}
