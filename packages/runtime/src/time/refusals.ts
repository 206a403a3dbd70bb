import { RaftError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";

/** How long a refusal is delayed at most, in milliseconds. */
const delayMs = 10;

/** Returns the error for a write that an overloaded group has no time for. */
export function overloadError(): RaftError {
  return new RaftError(
    "busy",
    "writes arrive faster than the group completes them, so this one was not made: try again after " +
      "a pause, and make fewer writes at a time",
  );
}

/**
 * Refuses calls in bulk. All calls within a few milliseconds share one error, one timer and one promise.
 * The delay also keeps a caller that retries in a loop from starving the event loop.
 */
export class Refusals {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #makeError: () => Error;
  #next: Promise<never> | undefined;

  constructor(clock: Pick<Clock, "setTimer">, makeError: () => Error = overloadError) {
    this.#clock = clock;
    this.#makeError = makeError;
  }

  /** Returns a promise that rejects shortly. */
  next(): Promise<never> {
    return (this.#next ??= new Promise((_, reject) => {
      this.#clock.setTimer(delayMs, () => {
        this.#next = undefined;
        reject(this.#makeError());
      });
    }));
  }
}
