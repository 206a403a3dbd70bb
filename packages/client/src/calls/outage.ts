// This warning is due after a time in which nothing may happen, so it needs a timer, which also remembers the
// warning. `Alerts` decides only when it is called.
import { inSection, RaftError } from "@quorate/core";
import { Timeout } from "./timeout.ts";

/** How long the group must have failed all calls before the user is told, in milliseconds. */
const silentMs = 5_000;
/** Callers that try again by themselves do so within this time, in milliseconds. */
const retryMs = 1_000;

/** Tells the user that the group serves no calls: once, until it has served one again. */
export class Outage {
  readonly #warn: (error: RaftError) => void;
  /** Exists from the first failure until a call succeeds, or nobody waits. */
  #timeout: Timeout | undefined;
  #reason = "";
  #callCount = 0;
  #lastCallAt = 0;

  constructor(warn: (error: RaftError) => void) {
    this.#warn = warn;
  }

  /** Notes that somebody waits for `call`. */
  async during<T>(call: Promise<T>): Promise<T> {
    this.#callCount += 1;
    try {
      return await call;
    } finally {
      this.#callCount -= 1;
      this.#lastCallAt = performance.now();
    }
  }

  /** An attempt has failed, or is overdue. */
  note(reason: string): void {
    this.#reason = reason;
    this.#timeout ??= new Timeout(silentMs, () => this.#tell()).unref();
  }

  /** The group has answered, or the client is closed. */
  end(): void {
    this.#timeout?.cancel();
    this.#timeout = undefined;
  }

  #tell(): void {
    if (this.#callCount === 0 && performance.now() - this.#lastCallAt > retryMs) {
      this.end();
      return;
    }
    const message =
      `the group has served no call of this client for ${silentMs / 1000} s (${this.#reason}): check the ` +
      "endpoints, and that a majority of the members is running. Watches, locks and jobs keep trying";
    this.#warn(
      inSection("calls-fail-because-there-is-no-leader", new RaftError("unavailable", message)),
    );
  }
}
