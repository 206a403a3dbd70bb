import type { Clock, Timer } from "@quorate/runtime";
import { promiseJobsDone } from "../../../runtime/test/promise-jobs.ts";
import type { Draw } from "../../../sim/src/engine/draw.ts";
import { EventQueue } from "../../../sim/src/engine/event-queue.ts";

/** The longest days have fewer than a million events. A day with many more is going round in a circle. */
const eventCountMax = 5_000_000;

/** The period over which Linux enforces a quota of processor time. */
const periodMs = 100;

/** The time of a day, which jumps from one event to the next. */
export class VirtualTime implements Clock {
  readonly #events = new EventQueue<{ work: (() => void) | undefined }>();

  now(): number {
    return this.#events.now;
  }

  wall(): number {
    return 1_700_000_000_000 + this.now();
  }

  setTimer(delayMs: number, work: () => void): Timer {
    const event: { work: (() => void) | undefined } = { work };
    this.#events.add(Math.max(0, delayMs), event);
    return { cancel: () => void (event.work = undefined) };
  }

  defer(work: () => void): void {
    this.#events.add(0, { work });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.setTimer(ms, resolve));
  }

  /** Lets time pass until `story` has settled. All promise jobs of an event run before the next event. */
  async run<Result>(story: Promise<Result>): Promise<Result> {
    const state = { isOver: false };
    const end = (): void => void (state.isOver = true);
    story.then(end, end);
    await promiseJobsDone();
    for (let count = 0; !state.isOver; count++) {
      if (count > eventCountMax) throw new Error(`the day has not ended after ${this.now()} ms`);
      const { work } = this.#events.take();
      if (work === undefined) continue;
      work();
      await promiseJobsDone();
    }
    return story;
  }
}

/**
 * The clock and the event loop of one process. While the process blocks, its clock is ahead of the day's, so
 * that it can measure how long it has blocked, and whatever it does next begins that much later.
 */
export class EventLoop implements Clock {
  readonly #time: VirtualTime;
  readonly #quotaMs: number;
  /** The periods of different processes do not begin together. */
  readonly #periodOffsetMs: number;
  readonly #waiting: (() => void)[] = [];
  #blockedUntilMs = 0;
  #isDead = false;

  constructor(time: VirtualTime, draw: Draw, quotaMs: number = periodMs) {
    this.#time = time;
    this.#quotaMs = quotaMs;
    this.#periodOffsetMs = draw.below(periodMs);
  }

  now(): number {
    return Math.max(this.#time.now(), this.#blockedUntilMs);
  }

  wall(): number {
    return this.#time.wall() + this.#aheadMs();
  }

  /** As in Node.js, no timer fires in less than a millisecond. */
  setTimer(delayMs: number, callback: () => void): Timer {
    let isCancelled = false;
    const timer = this.after(Math.max(1, delayMs), () => isCancelled || callback());
    return {
      cancel() {
        isCancelled = true;
        timer.cancel();
      },
    };
  }

  defer(callback: () => void): void {
    this.after(0, callback);
  }

  /** Runs `callback` in the process once `ms` have passed and the process can run. */
  after(ms: number, callback: () => void): Timer {
    return this.#time.setTimer(this.#aheadMs() + ms, () => this.dispatch(callback));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.after(ms, resolve));
  }

  /** Runs `callback` as soon as the process can run, after the callbacks that already wait. */
  dispatch(callback: () => void): void {
    if (this.#isDead) return;
    if (this.#waiting.length === 0 && this.#heldMs() === 0) return callback();
    this.#waiting.push(callback);
    if (this.#waiting.length === 1) this.#resume();
  }

  block(ms: number): void {
    this.#blockedUntilMs = this.now() + ms;
  }

  kill(): void {
    this.#isDead = true;
  }

  #resume(): void {
    this.#time.setTimer(this.#heldMs(), () => {
      if (this.#isDead) return;
      const callback = this.#heldMs() === 0 ? this.#waiting.shift() : undefined;
      if (this.#waiting.length > 0) this.#resume();
      callback?.();
    });
  }

  #aheadMs(): number {
    return this.now() - this.#time.now();
  }

  /** How long the process cannot run yet. A wait of less than a microsecond is an error of rounding. */
  #heldMs(): number {
    const inPeriodMs = (this.now() + this.#periodOffsetMs) % periodMs;
    const ms = this.#aheadMs() + (inPeriodMs < this.#quotaMs ? 0 : periodMs - inPeriodMs);
    return ms < 0.001 ? 0 : ms;
  }
}

/** `ms`, give or take a tenth. */
export function jittered(ms: number, draw: Draw): number {
  return (ms * draw.between(900, 1100)) / 1000;
}

/** The time between two events that happen at random moments, `meanMs` apart on average. */
export function randomGapMs(meanMs: number, draw: Draw): number {
  return -meanMs * Math.log(draw.between(1, 1_000_000) / 1_000_000);
}
