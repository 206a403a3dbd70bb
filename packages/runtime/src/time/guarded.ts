import type { Clock } from "../api/ports.ts";
import { isPromiseLike } from "../api/state-machine.ts";
import { type AlertOptions, Alerts } from "./alerts.ts";
import { currentContext, inCurrentContext } from "./context.ts";

/** A function may fail thousands of times a second. */
const failureAlerts: AlertOptions = { windowMs: 60_000 };

/**
 * Wraps a function of the user's that Quorate can do without, such as a listener. The function runs in the
 * context of the code that is running now, and is not awaited. If it throws or rejects, `warn` gets the
 * error, at most once a minute. The result is undefined if the function has thrown or returned a promise.
 *
 * Without `warn`, errors are not caught, since they would be lost.
 */
export function guarded<Args extends unknown[], Result>(
  clock: Pick<Clock, "now" | "captureContext">,
  callback: (...args: Args) => Result,
  warn: ((error: unknown) => void) | undefined,
): (...args: Args) => Result | undefined {
  if (warn === undefined) return inCurrentContext(clock, callback);
  const context = currentContext(clock);
  let failures: Alerts | undefined;
  // Each replica on a host has several guarded functions, so a guard keeps only one closure.
  return (...args) =>
    context(() => {
      const onFailure = (error: unknown): void => {
        if ((failures ??= new Alerts(failureAlerts, clock)).note("")) warn(error);
      };
      try {
        const result = callback(...args);
        if (!isPromiseLike(result)) return result;
        result.then(undefined, onFailure);
      } catch (error) {
        onFailure(error);
      }
      return undefined;
    });
}
