import { RaftError } from "@quorate/core";
import type { Clock, Timer } from "../api/ports.ts";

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
 *
 * The owner must call `flush` when it closes, or whenever its last call has ended, so that no timer is left.
 */
export class Refusals {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #makeError: () => Error;
  #next: Promise<never> | undefined;
  #reject: ((error: Error) => void) | undefined;
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, "setTimer">, makeError: () => Error = overloadError) {
    this.#clock = clock;
    this.#makeError = makeError;
  }

  /** Returns a promise that rejects shortly. */
  next(): Promise<never> {
    return (this.#next ??= new Promise((_, reject) => {
      this.#reject = reject;
      this.#timer = this.#clock.setTimer(delayMs, () => this.flush());
    }));
  }

  /** Rejects the calls whose refusal is still delayed. */
  flush(): void {
    this.#timer?.cancel();
    this.#reject?.(this.#makeError());
    this.#next = this.#reject = this.#timer = undefined;
  }
}
