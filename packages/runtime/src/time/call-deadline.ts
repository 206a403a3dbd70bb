import { RaftError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { CallOptions } from "../api/replica.ts";
import { whenAborted } from "../options/abort-signal.ts";
import { checkCallOptions } from "../options/call.ts";

/** One deadline and one signal for all steps of a call. */
export class CallDeadline {
  readonly #clock: Clock;
  readonly #signal: CallOptions["signal"];
  readonly #timeoutMs: number;
  readonly #endMs: number;

  /**
   * Starts the deadline. Throws `invalid_argument` if an option is wrong, and `aborted` if the
   * signal has already aborted.
   */
  constructor(clock: Clock, options: CallOptions, timeoutMs = 5000) {
    const refusal = checkCallOptions(options);
    if (refusal !== undefined) throw refusal;
    this.#clock = clock;
    this.#signal = options.signal;
    this.#timeoutMs = options.timeoutMs ?? timeoutMs;
    this.#endMs = clock.now() + this.#timeoutMs;
  }

  /** The options of the next step, which gets a millisecond even if the time is over. */
  get left(): CallOptions & { readonly timeoutMs: number } {
    const timeoutMs = Math.min(this.#timeoutMs, Math.max(1, this.#endMs - this.#clock.now()));
    return { signal: this.#signal, timeoutMs };
  }

  /**
   * The options of the step that may take effect. Throws `unavailable` if the time is over: that step would
   * end late, and leave its outcome unknown.
   * @internal
   */
  leftToWrite(): CallOptions & { readonly timeoutMs: number } {
    if (this.#clock.now() < this.#endMs) return this.left;
    const reason = `${this.#timeoutMs} ms passed before the call could be handed over`;
    throw new RaftError("unavailable", reason);
  }

  /** Waits for `what`, a step before the command is proposed. Gives up with `unavailable` or `aborted`. */
  wait<T>(what: string | (() => string), step: Promise<T>): Promise<T> {
    const named = (): string => (typeof what === "string" ? what : what());
    const signal = this.#signal;
    let end: (() => void) | undefined;
    return new Promise<T>((resolve, reject) => {
      const timer = this.#clock.setTimer(this.left.timeoutMs, () => {
        reject(new RaftError("unavailable", `waited ${this.#timeoutMs} ms for ${named()}`));
      });
      const abort = (): void => {
        const options = { outcome: "not-applied", cause: signal?.reason } as const;
        reject(new RaftError("aborted", `aborted while waiting for ${named()}`, options));
      };
      const unlisten = signal && whenAborted(signal, abort);
      if (signal?.aborted === true) abort();
      end = () => {
        timer.cancel();
        unlisten?.();
      };
      step.then(resolve, reject);
    }).finally(end);
  }
}
