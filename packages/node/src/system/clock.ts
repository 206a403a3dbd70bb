import { performance } from "node:perf_hooks";
import type { Clock, Context, Timer } from "@quorate/runtime";
import { captureContext } from "./context.ts";

/** The longest delay that `setTimeout` supports, in milliseconds; it turns longer ones into 1. */
const delayMsMax = 2 ** 31 - 1;

/**
 * Calls a function once, at least some time from now. Each command of a session has such a timer. If V8 took the
 * objects of a literal for long-lived, they would keep all those commands alive until a full collection.
 */
class NodeTimer implements Timer {
  readonly #due: number;
  readonly #callback: () => void;
  #timeout: NodeJS.Timeout;
  #keepsAlive = true;

  constructor(delayMs: number, callback: () => void) {
    this.#due = performance.now() + delayMs;
    this.#callback = callback;
    this.#timeout = this.#set(delayMs);
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }

  protected setKeepsAlive(keeps: boolean): void {
    this.#keepsAlive = keeps;
    if (keeps) this.#timeout.ref();
    else this.#timeout.unref();
  }

  #set(delayMs: number): NodeJS.Timeout {
    return setTimeout(() => this.#fire(), Math.min(Math.ceil(delayMs), delayMsMax));
  }

  /** `setTimeout` counts whole milliseconds of another clock, and may fire slightly early by this one. */
  #fire(): void {
    const leftMs = this.#due - performance.now();
    if (leftMs <= 0 || Number.isNaN(leftMs)) return this.#callback.call(undefined);
    this.#timeout = this.#set(leftMs);
    this.setKeepsAlive(this.#keepsAlive);
  }
}

/** A timer that can be told to let the process end. */
class GuestTimer extends NodeTimer {
  keepAlive(keeps: boolean): void {
    this.setKeepsAlive(keeps);
  }
}

/** The clock of this process. */
export class NodeClock implements Clock {
  now(): number {
    return performance.now();
  }

  wall(): number {
    return Date.now();
  }

  /** @internal */
  captureContext(): Context {
    return captureContext();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return new NodeTimer(delayMs, callback);
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }
}

/**
 * The clock of this process for a replica that is a guest in a program. Its timers can be told to
 * let the process end.
 */
export class GuestClock extends NodeClock {
  override setTimer(delayMs: number, callback: () => void): Timer {
    return new GuestTimer(delayMs, callback);
  }
}
