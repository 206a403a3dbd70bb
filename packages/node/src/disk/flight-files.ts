import fs from "node:fs/promises";
import { join } from "node:path";
import { asError, type ErrorCode, RaftError } from "@quorate/core";
import type { Replica } from "@quorate/runtime";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { flightName } from "./data-names.ts";
import { writePrivateFile } from "./private-files.ts";

/** How many flight records a data directory keeps; the oldest are removed. */
export const flightFileCountMax = 8;

/** The outcome of writing the flight record of a replica that failed. */
export type FlightRecordResult =
  /** The record was written to the file at `path`. */
  | { readonly kind: "written"; readonly path: string }
  /** The record could not be written. The error is `disk_full` or `storage_failed`. */
  | { readonly kind: "lost"; readonly error: Error };

/**
 * Writes `record`, from `Replica.flightRecord`, to a new file `flight-N.qfr` in `directory`, for example the
 * data directory. Keeps the eight latest of these files, and removes older ones. Resolves with the path.
 * Rejects with `disk_full` or `storage_failed`.
 */
export async function writeFlightRecord(directory: string, record: Uint8Array): Promise<string> {
  try {
    const numbers = await flightNumbers(directory);
    const path = await writeNext(directory, (numbers.at(-1) ?? 0) + 1, record);
    const tooMany = Math.max(0, numbers.length + 1 - flightFileCountMax);
    for (const number of numbers.slice(0, tooMany)) {
      await fs.rm(join(directory, nameOf(number)), { force: true });
    }
    return path;
  } catch (error) {
    throw error instanceof RaftError
      ? error
      : storageError(`write a flight record to ${directory}`, error);
  }
}

/** The numbers of the records in `directory`, ascending. */
async function flightNumbers(directory: string): Promise<number[]> {
  const names = await fs.readdir(directory);
  const numbers = names.flatMap((name) => {
    const [, digits] = flightName.exec(name) ?? [];
    return digits === undefined ? [] : [Number(digits)];
  });
  return numbers.sort((a, b) => a - b);
}

/** Writes `record` under the first number, starting at `number`, that nobody else has taken meanwhile. */
async function writeNext(directory: string, number: number, record: Uint8Array): Promise<string> {
  for (let next = number; ; next++) {
    const path = join(directory, nameOf(next));
    try {
      await writePrivateFile(path, record);
      return path;
    } catch (error) {
      if (systemCode(error) === "EEXIST") continue;
      // A part of a record is of no use, and would take the place of a whole one.
      await fs.rm(path, { force: true }).catch(() => undefined);
      throw error;
    }
  }
}

function nameOf(number: number): string {
  return `flight-${number}.qfr`;
}

/** Failures that say nothing about the core, since the disk is to blame. */
const ofDisk: ReadonlySet<ErrorCode> = new Set(["storage_failed", "log_lost"]);

/**
 * Writes the flight record of `replica` to `directory` if the replica fails, unless its disk was the cause,
 * and reports the outcome to `onResult`. The returned function waits for that, and never rejects.
 */
export function recordFailure(
  replica: Pick<Replica<never, unknown>, "subscribe" | "status" | "flightRecord">,
  directory: string,
  onResult: (result: FlightRecordResult) => void,
): () => Promise<void> {
  let writing: Promise<void> = Promise.resolve();
  replica.subscribe((event) => {
    if (event.kind === "failed") writing = writeFailure(replica, event.error, directory, onResult);
  });
  return () => writing;
}

/**
 * Writes the flight record of a replica that has just failed with `error` to `directory`, unless
 * the disk was the cause. Never rejects.
 */
export async function writeFailure(
  replica: Pick<Replica<never, unknown>, "flightRecord">,
  error: Error,
  directory: string,
  onResult: (result: FlightRecordResult) => void,
): Promise<void> {
  if (error instanceof RaftError && ofDisk.has(error.code)) return;
  const record = replica.flightRecord();
  if (record === undefined) return;
  await writeFlightRecord(directory, record).then(
    (path) => onResult({ kind: "written", path }),
    (cause: unknown) => onResult({ kind: "lost", error: asError(cause) }),
  );
}
