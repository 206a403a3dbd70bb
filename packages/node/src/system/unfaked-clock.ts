import { performance } from "node:perf_hooks";
import { scheduler } from "node:timers/promises";
import type { Clock, Timer } from "@quorate/runtime";

// Test runners replace the global timers and the exports of the timers' modules, perhaps before this module is
// loaded. They leave alone the prototype of `scheduler`, and the `performance` of `node:perf_hooks`.

/** The longest delay that a timer supports, in milliseconds. */
const delayMsMax = 2 ** 31 - 1;

/** Resolves in the next turn of the event loop, whatever a test runner has done to the timers. */
export function nextTurn(): Promise<void> {
  return scheduler.yield();
}

/** Calls `callback` after about `delayMs`, unless the returned function is called. */
function wait(delayMs: number, ref: boolean, callback: () => void): () => void {
  const cancelling = new AbortController();
  const { signal } = cancelling;
  const real: unknown = Reflect.get(Reflect.getPrototypeOf(scheduler) ?? {}, "wait");
  const given = [Math.min(Math.ceil(delayMs), delayMsMax), { signal, ref }];
  const waiting: unknown = Reflect.apply(
    typeof real === "function" ? real : Reflect.get(scheduler, "wait"),
    scheduler,
    given,
  );
  Promise.resolve(waiting).then(
    () => signal.aborted || callback(),
    () => {},
  );
  return () => cancelling.abort("cancelled");
}

/** A clock for tests, whose timers take real time beside fake ones. Its time of day is that of `Date`. */
export class UnfakedClock implements Clock {
  /** How many timers keep the process alive. One wait does that for all, since none can change its mind. */
  #keepingCount = 0;
  #release: (() => void) | undefined;
  #isReviewDue = false;

  now(): number {
    return performance.now();
  }

  wall(): number {
    return Date.now();
  }

  defer(callback: () => void): void {
    void nextTurn().then(callback);
  }

  setTimer(delayMs: number, callback: () => void): Required<Timer> {
    const due = this.now() + delayMs;
    let [isSet, isKeeping] = [true, false];
    const keepAlive = (keeps: boolean): void => {
      if (!isSet || keeps === isKeeping) return;
      isKeeping = keeps;
      this.#count(keeps ? 1 : -1);
    };
    const end = (): void => {
      keepAlive(false);
      isSet = false;
    };
    const fire = (): void => {
      const leftMs = due - this.now();
      if (leftMs > 0) return void (stop = wait(leftMs, false, fire));
      end();
      callback();
    };
    let stop = wait(Math.max(delayMs, 0), false, fire);
    keepAlive(true);
    const cancel = (): void => {
      end();
      stop();
    };
    return { keepAlive, cancel };
  }

  /** Each call of a store changes the count twice, so it is looked at only once in a turn. */
  #count(change: number): void {
    this.#keepingCount += change;
    if (this.#isReviewDue || this.#keepingCount > 0 === (this.#release !== undefined)) return;
    this.#isReviewDue = true;
    this.defer(() => {
      this.#isReviewDue = false;
      if (this.#keepingCount > 0) return void (this.#release ??= wait(delayMsMax, true, () => {}));
      this.#release?.();
      this.#release = undefined;
    });
  }
}
