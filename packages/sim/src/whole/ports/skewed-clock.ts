import type { NodeId } from "@quorate/core";
import type { Clock, Timer } from "@quorate/runtime";
import { scatter } from "./scatter.ts";
import { type Life, type Microseconds, type Timeline, usPerMs } from "./timeline.ts";
import type { WholePlan } from "../plan/plan.ts";

/** The rate of a correct clock: the number of units that it counts per thousand. */
export const trueRatePerMille = 1000;

interface SkewedTimer {
  /** According to this clock. */
  readonly dueAt: Microseconds;
  readonly callback: () => void;
  readonly isCounted: boolean;
}

/** The time of day when a world starts, in milliseconds since 1970. */
const wallStartMs = 1_700_000_000_000;

/** So many events give thousands of queued calls the promise jobs to be rejected one after another. */
const settlingEventCountMax = 1000;

/**
 * The clock of one process. It may run fast or slow, and jump ahead, but never goes back. It counts whole
 * microseconds, so that rounding is the same on every platform. Deferred work runs a moment later, in order.
 *
 * The time of day starts right, and then follows it, including its rate and jumps, with two exceptions: only
 * the time of day continues while the machine is suspended, and somebody may set it.
 */
export class SkewedClock implements Clock {
  readonly isForTests = true;
  /** By how many milliseconds `setWall` has moved the time of day ahead in all. */
  wallSetMs = 0;
  readonly #timeline: Timeline;
  readonly #life: Life;
  readonly #deferUs: Microseconds;
  readonly #timers = new Set<SkewedTimer>();
  readonly #forks: SkewedClock[] = [];
  /** What this clock showed when the world's time was `#worldStart`; its rate has not changed since then. */
  #start: Microseconds = 0;
  #worldStart: Microseconds;
  #ratePerMille: number;
  #suspended = false;
  /** The world's time at which the synchronous work of the process ends. */
  #busyUntil: Microseconds = 0;
  /** What this clock showed when its process last went on after a pause, or when the clock last jumped. */
  #wokeAt: Microseconds = 0;
  /** What it showed just before that pause or jump. */
  #pausedAt: Microseconds = -Infinity;
  /** How far the time of day is ahead of the clock, without the current suspension. */
  #wallAhead: Microseconds;

  /** `deferUs` is how long deferred work waits: at least 1, so that time passes. */
  constructor(
    timeline: Timeline,
    life: Life,
    deferUs: Microseconds,
    ratePerMille: number = trueRatePerMille,
  ) {
    this.#timeline = timeline;
    this.#life = life;
    this.#deferUs = Math.max(1, deferUs);
    this.#worldStart = timeline.now;
    this.#wallAhead = timeline.now;
    this.#ratePerMille = ratePerMille;
  }

  /** The number of active timers. */
  get timerCount(): number {
    return [...this.#timers].filter(({ isCounted }) => isCounted).length;
  }

  /**
   * Reports how many timers are left when the pending promise jobs have run, and does so at once if there are
   * no timers. A real process runs all such jobs before its next event, but here a long chain of them takes
   * many events. No time passes meanwhile, so a forgotten timer does not run out.
   */
  countLeftTimers(report: (timerCount: number) => void): void {
    const look = (eventCount: number): void => {
      const { timerCount } = this;
      if (timerCount === 0 || eventCount === settlingEventCountMax) report(timerCount);
      else this.#timeline.add(0, "world", () => this.#life.isAlive && look(eventCount + 1));
    };
    look(0);
  }

  /**
   * A view of this clock for a program beside the replica. Its timers may outlast the replica, and
   * are left out of `timerCount`.
   */
  get beside(): Clock {
    return {
      now: () => this.now(),
      wall: () => this.wall(),
      setTimer: (delayMs, callback) => this.setTimer(delayMs, callback, false),
      defer: (callback) => this.defer(callback),
    };
  }

  /**
   * Returns the clock of another thread of the process, whose timers belong to `life`. It follows the
   * rate, the jumps and the time of day of this one. Call this before any of them has changed.
   */
  fork(life: Life): SkewedClock {
    const fork = new SkewedClock(this.#timeline, life, this.#deferUs, this.#ratePerMille);
    this.#forks.push(fork);
    return fork;
  }

  now(): number {
    return this.#show() / usPerMs;
  }

  /**
   * For how many milliseconds, by this clock, a timer for the time `dueAt` could have fired: none while the
   * process was paused.
   */
  overdueMs(dueAt: number): number {
    return this.now() - Math.max(dueAt, this.#wokeAt / usPerMs);
  }

  /** The process is being paused. */
  onPause(): void {
    this.#pausedAt = this.#show();
  }

  /** When the process went on, if it was paused before the work that it deferred at `atMs`; else `atMs`. */
  resumptionOf(atMs: number): number {
    const afterUs = this.#pausedAt - Math.round(atMs * usPerMs);
    const iterationUs = Math.ceil((this.#deferUs * this.#ratePerMille) / trueRatePerMille);
    return afterUs >= 0 && afterUs <= iterationUs ? Math.max(atMs, this.#wokeAt / usPerMs) : atMs;
  }

  wall(): number {
    const missed = this.#suspended ? this.#passed() : 0;
    return wallStartMs + (this.#show() + this.#wallAhead + missed) / usPerMs;
  }

  setTimer(delayMs: number, callback: () => void, isCounted = true): Timer {
    const delay = Math.ceil(Math.max(0, delayMs) * usPerMs);
    const timer = { dueAt: this.#show() + delay, callback, isCounted };
    this.#timers.add(timer);
    this.#arm(timer);
    return { cancel: () => this.#timers.delete(timer) };
  }

  defer(callback: () => void): void {
    this.#timeline.add(this.aheadUs + this.#deferUs, "defer", callback, this.#life);
  }

  /** Sets the rate to `perMille` units per thousand, at least 1. */
  setRate(perMille: number): void {
    this.#turn();
    this.#ratePerMille = perMille;
    this.#armAll();
    for (const fork of this.#forks) fork.setRate(perMille);
  }

  /** Jumps ahead by `by`. */
  jump(by: Microseconds): void {
    this.onPause();
    this.#start += by;
    this.#wokeAt = this.#show();
    this.#armAll();
    for (const fork of this.#forks) fork.jump(by);
  }

  /** How far synchronous work has taken the process ahead of the world. */
  get aheadUs(): Microseconds {
    return Math.max(0, this.#busyUntil - this.#timeline.now);
  }

  /**
   * Lets synchronous work take `us`. The running code sees the later time at once, and the process handles no
   * other event until the world has caught up. Do not pause the process or change the rate meanwhile.
   */
  block(us: Microseconds): void {
    this.#busyUntil = this.#timeline.now + this.aheadUs + us;
    this.#wokeAt = this.#show();
    this.#life.isPaused = true;
    this.#timeline.add(this.aheadUs, "world", () => {
      if (this.aheadUs === 0) this.#timeline.resume(this.#life);
    });
  }

  /** Sets the time of day ahead by `by`, or back if `by` is negative. */
  setWall(by: Microseconds): void {
    this.#wallAhead += by;
    this.wallSetMs += by / usPerMs;
    for (const fork of this.#forks) fork.setWall(by);
  }

  /** Stops the clock and its timers, while the time of day continues. */
  suspend(): void {
    this.#turn();
    this.#suspended = true;
  }

  /** Continues after `suspend`. The clock does not catch up. */
  resume(): void {
    this.#turn();
    this.#suspended = false;
    this.#wokeAt = this.#show();
    this.#armAll();
  }

  /** Ends a period with a constant rate; the next one is measured from here. */
  #turn(): void {
    const shown = this.#show();
    if (this.#suspended) this.#wallAhead += this.#passed();
    this.#start = shown;
    this.#worldStart = this.#timeline.now;
  }

  /** The time since the start of the current period, according to this clock. */
  #passed(): Microseconds {
    const passed = this.#timeline.now + this.aheadUs - this.#worldStart;
    return Math.floor((passed * this.#ratePerMille) / trueRatePerMille);
  }

  #show(): Microseconds {
    return this.#suspended ? this.#start : this.#start + this.#passed();
  }

  #armAll(): void {
    for (const timer of this.#timers) this.#arm(timer);
  }

  #arm(timer: SkewedTimer): void {
    if (this.#suspended) return;
    const left = Math.max(0, timer.dueAt - this.#show());
    const delay = Math.ceil((left * trueRatePerMille) / this.#ratePerMille);
    this.#timeline.add(this.aheadUs + delay, "timer", () => this.#fire(timer), this.#life);
  }

  #fire(timer: SkewedTimer): void {
    if (this.#suspended || !this.#timers.has(timer)) return;
    if (this.#show() < timer.dueAt) {
      this.#arm(timer);
      return;
    }
    this.#timers.delete(timer);
    timer.callback();
  }
}

/** The normal clock rate of a node without faults. If leases rely on clocks, it is slightly wrong. */
export function usualRateOf(
  {
    leaseReads,
    clockDriftPerMille,
    seed,
  }: Pick<WholePlan, "leaseReads" | "clockDriftPerMille" | "seed">,
  id: NodeId,
): number {
  if (leaseReads === 0) return trueRatePerMille;
  return trueRatePerMille + (scatter(3, seed, 81, id) - 1) * clockDriftPerMille;
}
