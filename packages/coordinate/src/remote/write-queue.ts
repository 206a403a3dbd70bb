import { type CallOptions, CallQueue, type Clock, Scope } from "@quorate/runtime";
import { copyOf } from "../link/packing.ts";
import type { SentOptions } from "./protocol.ts";

/** For this many milliseconds after a sign of overload, a burst waits like other writes. */
const calmMs = 3000;

/** A write on its way to the member's thread. */
export interface OutgoingWrite<Result> {
  readonly operand: unknown;
  readonly bytes: number;
  readonly sent: SentOptions;
  readonly signal: CallOptions["signal"];
  /** See `CallQueue.run`. It is asked only of a write that has to wait, and may throw if that is invalid. */
  readonly isEssential: ((operand: unknown) => boolean) | undefined;
  readonly send: (operand: unknown, sent: SentOptions) => Promise<Result>;
}

/**
 * Keeps writes on the application's thread while the member has enough of them. So reads and renewals
 * find the link free, and a refusal costs the member nothing.
 *
 * The turn of the event loop that fills the window still sends all its writes. No answer could open the
 * window during that turn, and the member is to work on a burst while the application is still making it.
 */
export class WriteQueue {
  readonly #clock: Clock;
  readonly #callTimeoutMs: number;
  readonly #queue: CallQueue;
  #state: "open" | "bursting" | "full" | "flushed" = "open";
  #overloadedAt = -Infinity;

  constructor(clock: Clock, callTimeoutMs: number | undefined, onOverload: () => void) {
    this.#clock = clock;
    this.#callTimeoutMs = callTimeoutMs ?? 5000;
    this.#queue = new CallQueue(clock, {
      onOverload: () => {
        this.#overloadedAt = clock.now();
        onOverload();
      },
    });
  }

  /** Sends `write` in its turn. Throws if its operand is invalid. */
  add<Result>(write: OutgoingWrite<Result>): Promise<Result> {
    if (!this.#maySend()) return this.#hold(write);
    return this.#queue.runNow(write.bytes, () => write.send(write.operand, write.sent));
  }

  /** Sends the writes that wait, and all later ones at once. Call this before the store closes or exits. */
  flush(): void {
    this.#state = "flushed";
    this.#queue.flush();
  }

  #hold<Result>(write: OutgoingWrite<Result>): Promise<Result> {
    const { bytes, signal, send } = write;
    const timeoutMs = write.sent?.timeoutMs ?? this.#callTimeoutMs;
    const isEssential = write.isEssential?.(write.operand) === true;
    const refusal = this.#queue.refusal(timeoutMs, isEssential);
    if (refusal !== undefined) return refusal;
    // The caller may change its arguments as soon as the call has returned.
    const operand = copyOf(write.operand);
    const sent = copyOf(write.sent);
    const scope = new Scope(this.#clock, signal, timeoutMs);
    const start = (): Promise<Result> =>
      send(operand, Object.assign(sent ?? {}, { timeoutMs: scope.leftMs }));
    return this.#queue.run(bytes, scope, start, isEssential);
  }

  #maySend(): boolean {
    if (this.#state === "flushed" || this.#state === "bursting") return true;
    if (this.#queue.isOpen) this.#state = "open";
    else if (this.#clock.now() - this.#overloadedAt < calmMs) this.#state = "full";
    else if (this.#state === "open") {
      this.#state = "bursting";
      this.#clock.defer(() => {
        if (this.#state === "bursting") this.#state = "full";
      });
    }
    return this.#state !== "full";
  }
}
