import { shortened } from "@quorate/core";
import type { JobAttempt } from "./job.ts";
import { type SlotClaim, type JobState, type PastAttempt, recordedLengthMax } from "./records.ts";

/**
 * How many attempts the history keeps. The number is small because every write of the state
 * includes them.
 */
const attemptCountMax = 10;
/** How many characters of the error of an earlier attempt are kept. */
export const errorLengthMax = 160;

/**
 * Returns the history of `state` with `ended` added, the newest attempt first. `last` is merged in
 * as well, because a process of version 0.2.0 updates only that field and leaves the history as it
 * is.
 */
export function historyWith(
  { history = [], last }: JobState,
  ended?: SlotClaim,
): readonly PastAttempt[] {
  let all = history;
  for (const claim of [last, ended]) {
    if (claim === undefined) continue;
    const others = all.filter(
      ([slot, attempt]) => slot !== claim.slot || attempt !== claim.attempt,
    );
    all = [pastOf(claim), ...others];
  }
  return all.slice(0, attemptCountMax);
}

/**
 * Returns how many attempts have ended since the latest one of `process`, if that one has failed or was lost.
 * Returns infinity if it has succeeded, or if the history has no attempt of that process.
 */
export function countSinceFailure(history: readonly PastAttempt[], process: string): number {
  const count = history.findIndex((past) => past[2] === process);
  return count < 0 || history[count]?.[4] === "succeeded" ? Infinity : count;
}

/** Returns when the last successful attempt ended, or undefined if none is on record. */
export function lastSuccessOf(state: JobState): number | undefined {
  const past = historyWith(state).find((one) => one[4] === "succeeded");
  // Any client may have written the stored value.
  if (past === undefined) return Number.isFinite(state.succeededAt) ? state.succeededAt : undefined;
  const { startedAt, durationMs = 0 } = attemptOfPast(past);
  return startedAt + durationMs;
}

/** Converts an entry of the history to the form that users see. */
export function attemptOfPast(past: PastAttempt): JobAttempt {
  const [slot, attempt, process, lateMs, outcome, rest = {}] = past;
  return attemptOf({ ...rest, slot, attempt, process, startedAt: slot + lateMs, outcome });
}

/**
 * Copies the documented fields of `claim`, and enforces their types and sizes, since any client may
 * have written the stored value.
 */
export function attemptOf(claim: JobAttempt): JobAttempt {
  const { slot, attempt, process, startedAt, outcome, durationMs, result, error, isManual } = claim;
  return {
    slot,
    attempt,
    process,
    startedAt,
    outcome,
    ...(typeof durationMs === "number" && { durationMs }),
    ...(result !== undefined && isShort(result) && { result }),
    ...(typeof error === "string" && { error: error.slice(0, recordedLengthMax) }),
    ...(isManual === true && { isManual }),
  };
}

function isShort(result: unknown): boolean {
  try {
    return JSON.stringify(result).length <= recordedLengthMax;
  } catch {
    // `JSON.parse` accepts deeper nesting than `JSON.stringify` can write.
    return false;
  }
}

function pastOf(claim: SlotClaim): PastAttempt {
  const { slot, attempt, process, startedAt, outcome, durationMs, error, isManual } =
    attemptOf(claim);
  const rest = { durationMs, error: error && shortened(error, errorLengthMax), isManual };
  return [slot, attempt, process, startedAt - slot, outcome, rest];
}
