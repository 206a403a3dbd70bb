import { performance } from "node:perf_hooks";
import { scheduler } from "node:timers/promises";
import { ignoreError } from "@quorate/core";
import type { Clock, Context, Timer } from "@quorate/runtime";
import { captureContext } from "./context.ts";

// Test runners replace the global timers and the exports of the timers' modules, perhaps before this module
// is loaded. They leave alone the prototype of `scheduler`, and the `performance` of `node:perf_hooks`.

/** The longest delay that a timer supports, in milliseconds. */
const delayMsMax = 2 ** 31 - 1;

/** Resolves in the next iteration of the event loop, whatever a test runner has done to the timers. */
export function nextIteration(): Promise<void> {
  return scheduler.yield();
}

/** Calls `callback` after about `delayMs`, unless the returned function is called. */
function wait(delayMs: number, ref: boolean, callback: () => void): () => void {
  const cancelling = new AbortController();
  const { signal } = cancelling;
  const real: unknown = Reflect.get(Reflect.getPrototypeOf(scheduler) ?? {}, "wait");
  const given = [Math.min(Math.max(Math.ceil(delayMs), 1), delayMsMax), { signal, ref }];
  const waiting: unknown = Reflect.apply(
    typeof real === "function" ? real : Reflect.get(scheduler, "wait"),
    scheduler,
    given,
  );
  Promise.resolve(waiting).then(() => signal.aborted || callback(), ignoreError);
  return () => cancelling.abort("cancelled");
}

interface Alarm {
  readonly at: number;
  readonly callback: () => void;
}

/**
 * A clock whose timers take real time even if a test runner has faked the timers. Its time of day is that
 * of `Date`. A wait is costly to cancel, so all timers share one, and another keeps the process alive.
 */
export class UnfakedClock implements Clock {
  readonly #alarms = new Set<Alarm>();
  /** The alarms that keep the process alive. */
  readonly #keeping = new Set<Alarm>();
  /** Ends no later than the first alarm is due. */
  #wait: { readonly at: number; readonly cancel: () => void } | undefined;
  #release: (() => void) | undefined;
  #isReviewDue = false;

  now(): number {
    return performance.now();
  }

  wall(): number {
    return Date.now();
  }

  defer(callback: () => void): void {
    void nextIteration().then(callback);
  }

  captureContext(): Context {
    return captureContext();
  }

  setTimer(delayMs: number, callback: () => void): Required<Timer> {
    const alarm = { at: this.now() + delayMs, callback };
    this.#alarms.add(alarm);
    this.#keep(alarm, true);
    this.#wakeBy(alarm.at);
    return {
      cancel: () => void this.#remove(alarm),
      keepAlive: (keeps) => this.#keep(alarm, keeps && this.#alarms.has(alarm)),
    };
  }

  #remove(alarm: Alarm): boolean {
    this.#keep(alarm, false);
    return this.#alarms.delete(alarm);
  }

  #wakeBy(at: number): void {
    if (at >= (this.#wait?.at ?? Infinity)) return;
    this.#wait?.cancel();
    this.#wait = { at, cancel: wait(at - this.now(), false, () => this.#ring()) };
  }

  #ring(): void {
    const now = this.now();
    const all = [...this.#alarms].sort((one, other) => one.at - other.at);
    this.#wait = undefined;
    this.#wakeBy(all.find(({ at }) => at > now)?.at ?? Infinity);
    for (const alarm of all) if (alarm.at <= now && this.#remove(alarm)) alarm.callback();
  }

  /** Each call of a store changes this twice, so it takes effect only once in an iteration of the event loop. */
  #keep(alarm: Alarm, keeps: boolean): void {
    if (keeps) this.#keeping.add(alarm);
    else this.#keeping.delete(alarm);
    const isKept = this.#release !== undefined;
    if (this.#isReviewDue || isKept === this.#keeping.size > 0) return;
    this.#isReviewDue = true;
    this.defer(() => {
      this.#isReviewDue = false;
      if (this.#keeping.size > 0) return void (this.#release ??= wait(delayMsMax, true, () => {}));
      this.#release?.();
      this.#release = undefined;
      if (this.#alarms.size > 0) return;
      // Otherwise a long wait would keep this clock in memory after its last user has gone.
      this.#wait?.cancel();
      this.#wait = undefined;
    });
  }
}
