import type { Clock } from "../api/ports.ts";

/** An asynchronous context, with the values of every `AsyncLocalStorage`. Calling it runs `work` there. */
export type Context = <Result>(work: () => Result) => Result;

const unchanged: Context = (work) => work();

/**
 * Returns the context of the running code. Timers and batches that several callers share have the context of
 * whoever came first, so a function of the user's must never simply inherit theirs.
 */
export function currentContext(clock: Pick<Clock, "captureContext">): Context {
  return clock.captureContext?.() ?? unchanged;
}

/** Returns a function that calls `callback` in the context of the code that is running now. */
export function inCurrentContext<Args extends unknown[], Result>(
  clock: Pick<Clock, "captureContext">,
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const context = currentContext(clock);
  return (...args) => context(() => callback(...args));
}
