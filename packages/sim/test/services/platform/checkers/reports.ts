import { RaftError } from "@quorate/core";
import { Violation } from "../../../../src/checking/checker.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { type Conditions, recoveryMs } from "./conditions.ts";

/** How often a process may say the same thing within `windowMs`. */
const repeatCountMax = 3;
const windowMs = 60_000;
/** For how long a report may stand for trouble of its kind that goes on, or comes again. */
export const quietMs = 600_000;
/** For how long after its end trouble may still be reported: a lease of it may have to run out first. */
const aftermathMs = 120_000 + 2 * recoveryMs;

interface Report {
  readonly process: string;
  /** Without numbers and ids, so that it is the same for the same trouble. */
  readonly text: string;
  readonly atMs: number;
  /** Whether the process was an instance that had yet to join, and so had no application. */
  readonly isJoining: boolean;
}

/** L8: a process that is stuck says so, but not again and again, and not while all is well. */
export class ReportChecker {
  /** Whether the backup target has ever been out of order, emptied or exchanged. */
  hadFaultyTarget = false;
  readonly #conditions: Conditions;
  readonly #reports: Report[] = [];

  constructor(conditions: Conditions) {
    this.#conditions = conditions;
  }

  /** The library has told a process of trouble. The `onError` of a job may hear of each `slot`. */
  heard(
    { name: process, isJoining }: { readonly name: string; readonly isJoining: boolean },
    error: unknown,
    slot?: number,
  ): void {
    if (!(error instanceof RaftError)) {
      throw new Violation("contract", `${process} is told of ${String(error)}`);
    }
    const conditions = this.#conditions;
    const atMs = conditions.now();
    const text = `${slot ?? ""} ${error.message.replaceAll(/\w*\d\w*/g, "")}`;
    this.#reports.push({ process, text, atMs, isJoining });
    const same = this.#reports.filter(
      (other) => other.process === process && other.text === text && other.atMs > atMs - windowMs,
    );
    if (same.length > repeatCountMax) {
      throw new Violation("contract", `${process} is told ${same.length} times: ${error.message}`);
    }
    // An instance that starts may say what it waits for, or that it has founded a group.
    if (isJoining || (atMs > recoveryMs && atMs <= conditions.startedMs)) return;
    // A process of a new version says so if a slow deploy leaves it outvoted.
    if (conditions.versions.length > 1 && error.reason.includes("finish the deploy")) return;
    if (conditions.hadStrangers && error.code === "wrong_identity") return;
    if (this.hadFaultyTarget && error.reason.includes("backup")) return;
    const fromMs = Math.max(conditions.startedMs + 1, atMs - aftermathMs);
    const hasCause =
      conditions.hadDeath(fromMs) || conditions.hadOutage(fromMs) || conditions.wasSlow(fromMs);
    if (hasCause) return;
    throw new Violation("contract", `${process} is told while all is well: ${error.message}`);
  }

  /** A process, or else any, has been stuck since `fromMs`, for long enough to know. */
  demand(process: string | undefined, fromMs: number, what: string): void {
    const isTold = this.#reports.some(
      (report) =>
        !report.isJoining &&
        report.process === (process ?? report.process) &&
        report.atMs >= fromMs - quietMs,
    );
    if (isTold) return;
    throw new WholeLivenessFailure("not-reported", `${process ?? "a process"} is not told ${what}`);
  }
}
