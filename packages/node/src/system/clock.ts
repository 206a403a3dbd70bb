import { performance } from "node:perf_hooks";
import type { Clock, Context, Timer } from "@quorate/runtime";
import { captureContext } from "./context.ts";

/** The longest delay that `setTimeout` supports, in milliseconds; it turns longer ones into 1. */
const delayMsMax = 2 ** 31 - 1;

/** Calls `callback` once, at least `delayMs` from now. */
function startTimer(delayMs: number, callback: () => void): Required<Timer> {
  const due = performance.now() + delayMs;
  let timeout = setTimeout(fire, Math.min(Math.ceil(delayMs), delayMsMax));
  let keepsAlive = true;
  // `setTimeout` counts whole milliseconds of another clock, and may fire slightly early by this one.
  function fire(): void {
    const leftMs = due - performance.now();
    if (leftMs <= 0 || Number.isNaN(leftMs)) {
      callback();
      return;
    }
    timeout = setTimeout(fire, Math.min(Math.ceil(leftMs), delayMsMax));
    if (!keepsAlive) timeout.unref();
  }
  return {
    cancel: () => clearTimeout(timeout),
    keepAlive(keeps) {
      keepsAlive = keeps;
      if (keeps) timeout.ref();
      else timeout.unref();
    },
  };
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
    const timer = startTimer(delayMs, callback);
    return { cancel: () => timer.cancel() };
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
    return startTimer(delayMs, callback);
  }
}
