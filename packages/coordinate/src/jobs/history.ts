import { shortened } from "@quorate/core";
import type { JobAttempt } from "./job.ts";
import { type SlotClaim, type JobState, type PastAttempt, recordedLengthMax } from "./records.ts";

/** How many attempts are kept: each write of a state carries them. */
const attemptCountMax = 10;
/** How many characters of the error of an earlier attempt are kept. */
export const errorLengthMax = 160;

/**
 * The attempts of `state` that have ended, the newest first, once `ended` has too. A process of 0.2.0 keeps
 * the history as it finds it, and replaces only `last`.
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

/** An attempt of a history, for users. */
export function attemptOfPast(past: PastAttempt): JobAttempt {
  const [slot, attempt, process, lateMs, outcome, rest = {}] = past;
  return attemptOf({ ...rest, slot, attempt, process, startedAt: slot + lateMs, outcome });
}

/** Only the fields that users are promised, with their types and sizes, whoever has written `claim`. */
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
    // JSON can be read from a greater depth than it can be written.
    return false;
  }
}

function pastOf(claim: SlotClaim): PastAttempt {
  const { slot, attempt, process, startedAt, outcome, durationMs, error, isManual } =
    attemptOf(claim);
  const rest = { durationMs, error: error && shortened(error, errorLengthMax), isManual };
  return [slot, attempt, process, startedAt - slot, outcome, rest];
}
