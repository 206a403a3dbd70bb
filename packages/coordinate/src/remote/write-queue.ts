import {
  type CallOptions,
  CallQueue,
  type Clock,
  defaultCallTimeoutMs,
  OverloadReporter,
  Scope,
} from "@quorate/runtime";
import { copyOf } from "../link/packing.ts";
import type { SentOptions } from "./protocol.ts";

/** For this many milliseconds after a sign of overload, a burst waits like other writes. */
const calmMs = 3000;
/** For this many milliseconds, the writes of a burst cross although the window is full. */
const burstMs = 200;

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
 * Applies backpressure: keeps writes on the application's thread while the member has enough of them. So reads
 * and renewals find the link free, and a refusal costs the member nothing.
 *
 * Writes still cross for a moment after the window has filled, and at least until the end of that iteration of
 * the event loop. So the member works on a burst while the application is making it, or blocks.
 *
 * The member gets about half a second of work at a time.
 */
export class WriteQueue {
  readonly #clock: Clock;
  readonly #callTimeoutMs: number;
  readonly #queue: CallQueue;
  #state: "open" | "bursting" | "full" | "flushed" = "open";
  #overloadedAt = -Infinity;

  constructor(
    clock: Clock,
    callTimeoutMs: number | undefined,
    onOverload: (refusingMs?: number) => void,
  ) {
    this.#clock = clock;
    this.#callTimeoutMs = callTimeoutMs ?? defaultCallTimeoutMs;
    this.#queue = new CallQueue(clock, {
      reporter: new OverloadReporter((refusingMs) => {
        if (refusingMs === undefined) this.#overloadedAt = clock.now();
        onOverload(refusingMs);
      }),
    });
  }

  /** Sends `write` after the writes that wait. Throws if its operand is invalid. */
  add<Result>(write: OutgoingWrite<Result>): Promise<Result> {
    const timeoutMs = write.sent?.timeoutMs ?? this.#callTimeoutMs;
    if (!this.#maySend(write.bytes, timeoutMs)) return this.#hold(write, timeoutMs);
    return this.#queue.runNow(write.bytes, () => write.send(write.operand, write.sent));
  }

  /** Sends the writes that wait, and all later ones at once. Call this before the store closes or exits. */
  flush(): void {
    this.#state = "flushed";
    this.#queue.flush();
  }

  #hold<Result>(write: OutgoingWrite<Result>, timeoutMs: number): Promise<Result> {
    const { bytes, signal, send } = write;
    const isEssential = write.isEssential?.(write.operand) === true;
    const refusal = this.#queue.refusal(bytes, timeoutMs, isEssential);
    if (refusal !== undefined) return refusal;
    // The caller may change its arguments as soon as the call has returned.
    const operand = copyOf(write.operand);
    const sent = copyOf(write.sent);
    const scope = new Scope(this.#clock, signal, timeoutMs);
    const start = (): Promise<Result> =>
      send(operand, Object.assign(sent ?? {}, { timeoutMs: scope.leftMs }));
    return this.#queue.run(bytes, scope, start, isEssential);
  }

  #maySend(bytes: number, timeoutMs: number): boolean {
    if (this.#state === "flushed" || this.#state === "bursting") return true;
    if (this.#queue.isOpen(bytes, timeoutMs)) this.#state = "open";
    else if (this.#clock.now() - this.#overloadedAt < calmMs) this.#state = "full";
    else if (this.#state === "open") {
      this.#state = "bursting";
      const timer = this.#clock.setTimer(burstMs, () => {
        if (this.#state !== "bursting") return;
        this.#state = this.#queue.isOpen(0, this.#callTimeoutMs) ? "open" : "full";
      });
      timer.keepAlive?.(false);
    }
    return this.#state !== "full";
  }
}
