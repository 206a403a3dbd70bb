import { type Clock, whenAborted } from "@quorate/runtime";
import type { PlatformSignal } from "@quorate/store";

/** How long to wait after so many failures in a row, in milliseconds. */
export function pauseMsAfter(failureCount: number): number {
  return Math.min(10 * 2 ** failureCount, 1000);
}

/** Calls `attempt` until it succeeds, and `onFailure` if it does not. Undefined once `signal` has aborted. */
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
      if (!signal.aborted) onFailure(error);
    }
    await pause(clock, signal, pauseMsAfter(failureCount));
  }
  return undefined;
}

/** Waits for `ms`, or until `signal` aborts. */
export function pause(clock: Clock, signal: PlatformSignal, ms: number): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      unlisten();
      resolve();
    };
    const timer = clock.setTimer(ms, end);
    const unlisten = whenAborted(signal, end);
  });
}
