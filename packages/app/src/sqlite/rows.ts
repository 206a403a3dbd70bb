// Values on their way into a statement, and rows on their way out.
import type { SQLInputValue, StatementSync } from "node:sqlite";
import { shown } from "@quorate/core";
import { put } from "@quorate/typed";
import type { SqlValue } from "./api.ts";

/** The most rows that one statement returns. */
const rowCountMax = 100_000;
/** The most bytes that one statement returns, and that a value or a row can have. */
export const bytesMax: number = 32 * 1024 * 1024;

type Row = Record<string, SqlValue>;

/** A statement of a command or a query. */
export interface Executable {
  readonly statement: StatementSync;
  readonly isWrite: boolean;
  readonly returnsRows: boolean;
}

/** What a statement has returned, and how many rows it has changed. */
export interface Outcome {
  readonly rows: readonly Row[];
  readonly changes: number;
}

/** Runs a statement, and keeps its first `rowsMax` rows. A write runs to its end, where its constraints are checked. */
export function execute(
  { statement, isWrite, returnsRows }: Executable,
  values: SQLInputValue[],
  rowsMax: number,
): Outcome {
  if (!returnsRows) return { rows: [], changes: Number(statement.run(...values).changes) };
  const rows: Row[] = [];
  let [changes, bytes] = [0, 0];
  const found = statement.iterate(...values);
  try {
    for (const row of found) {
      if (isWrite) changes += 1;
      if (rows.length < rowsMax) bytes += addRow(rows, row);
      if (rows.length > rowCountMax || bytes > bytesMax) {
        throw new RangeError(
          `a statement returns at most ${rowCountMax} rows and ${bytesMax} bytes: add a LIMIT`,
        );
      }
      if (!isWrite && rows.length >= rowsMax) break;
    }
  } catch (error) {
    // A loop does not end an iterator that has thrown, and the next use of the statement would throw the same error.
    found.return?.();
    throw error;
  }
  return { rows, changes };
}

/** `value` as SQLite must get it. Left alone, a whole number would be a `REAL`, and a `Date` would be `NULL`. */
export function bound(value: unknown): SQLInputValue {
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
