import { type ErrorCode, RaftError } from "@quorate/core";
import { type Clock, retrying, routinely, whenAborted } from "@quorate/runtime";
import type { PlatformSignal } from "../front/platform.ts";

/** What a healthy group answers for a moment, as when its leader changes. */
const briefCodes: ReadonlySet<ErrorCode> = new Set([
  "busy",
  "compacted",
  "leader_not_ready",
  "leadership_lost",
  "lease_not_found",
  "not_leader",
  "session_expired",
  "superseded",
  "transferring",
]);
/** So many failures in a row take some seconds. */
const briefCountMax = 8;

/** Whether `error`, the last of so many in a row, is worth a report. */
export function isLasting(error: unknown, failureCount: number): boolean {
  return (
    failureCount > briefCountMax || !(error instanceof RaftError && briefCodes.has(error.code))
  );
}

/** How long to wait after so many failures in a row, in milliseconds. */
export function pauseMsAfter(failureCount: number): number {
  return Math.min(10 * 2 ** failureCount, 1000);
}

/** Calls `attempt` until it succeeds, and `onFailure` at a lasting error. Undefined once `signal` aborts. */
export async function repeat<T>(
  clock: Clock,
  signal: PlatformSignal,
  attempt: () => Promise<T>,
  onFailure: (error: unknown) => void,
): Promise<T | undefined> {
  for (let failureCount = 1; !signal.aborted; failureCount++) {
    try {
      return await attempt();
    } catch (error) {
      if (!signal.aborted && isLasting(error, failureCount)) onFailure(error);
    }
    await pause(clock, signal, pauseMsAfter(failureCount));
  }
  return undefined;
}

/** Waits for `ms` before another attempt, or until `signal` aborts. */
export function pause(clock: Clock, signal: PlatformSignal, ms: number): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      unlisten();
      resolve();
    };
    const timer = routinely(clock.setTimer(ms, end), retrying);
    const unlisten = whenAborted(signal, end);
  });
}
