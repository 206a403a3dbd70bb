// Summarizes a stream of latencies, such as those of a disk's writes, so that voters can be compared without
// being misled by noise.
//
// Measurements are collected in *periods*, which are tumbling windows of 5 s. The last three periods make a
// *figure*: a lower bound (`lowMs`) and an upper bound (`highMs`) of the recent latency. A voter becomes slow only
// if its lower bound is far above the upper bounds of the others (`compare.ts`). A *stall* is a run of measurements
// that take much longer than the median. Stalls are also counted apart, since a disk that stalls at random may be
// no worse than its peers.
//
// The properties of `Figure` and `ResourceFigure` are keys of the JSON in `messages.ts`, and must not be renamed.
import { Durations } from "../time/durations.ts";
import { isMuchLess, StallMeter, type Stalls } from "./stalls.ts";

/**
 * The length of a period, in milliseconds. The value is empirical. `gauge.test.ts` fails with four times this
 * value.
 */
export const periodMs = 5000;

/** How many periods make a figure. `lowMs` is the best of them, so that one pause does not raise it. */
const periodCount = 3;

/** How many periods are kept. Even with one measurement in each, so many periods stand for `spanMsMin`. */
const keptCount = 10;

/** The quantile that is used. Lost packets delay only some round trips, so a median would hide them. */
const share = 0.9;

/**
 * In the average over time, a measurement stands for the time since the one before it, but for at most this
 * much idle time. The value is empirical. `gauge.test.ts` fails with four times this value.
 */
const idleMsMax = 1000;

/** After this many milliseconds without a measurement, a figure is unknown again. The value is empirical. */
export const memoryMs = 45_000;

/** A period with fewer measurements says nothing by itself. The value is empirical. */
const sampleCountMin = 3;

/** The bounds of a recent latency, in whole milliseconds. */
export interface Figure {
  /** The lower bound: the latency of the best of the last three periods, or 0 until there are three. */
  readonly lowMs: number;
  /** The upper bound: the mean of those periods, or the latency of the latest or the open period if that is more. */
  readonly highMs: number;
  /** Present if too little was measured lately. Such a figure is neither good nor bad. */
  readonly isUnknown?: boolean | undefined;
}

/** The figure of a disk, a state machine or an event loop. It tells stalls from steady slowness. */
export interface ResourceFigure extends Figure, Stalls {
  /**
   * What `lowMs` would be without the measurements that met a stall. Absent unless it is less than `lowMs`. It
   * takes the place of `lowMs` while chance can explain this voter's stalls.
   */
  readonly steadyMs?: number | undefined;
}

/** The figure of something that was not measured lately. */
export const noFigure: Figure = { lowMs: 0, highMs: 0, isUnknown: true };

/**
 * A latency depends on the load, so voters can be compared only if they have met the same load. The figure of
 * one that has restarted is therefore unknown until its measurements span this many milliseconds.
 */
export const spanMsMin: number = 2 * periodMs;

interface Period {
  readonly ms: number;
  /** The latency without the stalls. If most measurements were long, that is no stall. */
  steadyMs: number;
  /** The time for which the measurements of this period stand. */
  readonly spanMs: number;
  readonly shortestMs: number;
  readonly sampleCount: number;
}

/**
 * Turns measured latencies into a `Figure`. It has no timer, and skips periods in which nothing was measured.
 *
 * The latency of a period is its time-weighted average, so that a stall of two seconds counts for two seconds,
 * and not as one measurement among fifty. Or it is the 90th percentile, if that is more.
 */
export class Gauge {
  /** The latest periods that have ended, the oldest first. */
  #periods: readonly Period[] = [];
  #open: Durations | undefined;
  /** Whether no period was known when the open one began. */
  #isFirstPeriod = false;
  /** The time for which the measurements of the open period stand, and their sum weighted by that time. */
  #spanMs = 0;
  #weightedSum = 0;
  #addedAt = -Infinity;
  #endsAt = -Infinity;
  #beganAt: number | undefined;
  /** The median of the latest period that has ended, or else the shortest measurement. */
  #usualMs = Infinity;
  /** How many measurements of the open period have met a stall, and whether the latest one has. */
  #stalledCount = 0;
  #isStalled = false;
  #stalls: StallMeter | undefined;

  /** `beganAt` is the time of the first measurement, if the earlier ones were too short to be added. */
  constructor(beganAt?: number) {
    this.#beganAt = beganAt;
    if (beganAt !== undefined) this.#stalls = new StallMeter(beganAt);
  }

  add(ms: number, now: number): void {
    this.#beganAt ??= now;
    if (now >= this.#endsAt) this.#beginPeriod(now);
    (this.#open ??= new Durations()).add(Math.max(0, ms));
    const spanMs = Math.min(now - this.#addedAt, ms + idleMsMax);
    this.#spanMs += spanMs;
    this.#weightedSum += spanMs * ms;
    this.#addedAt = now;
    if (this.#isFirstPeriod) this.#usualMs = Math.min(this.#usualMs, ms);
    const isStalled = isMuchLess(this.#usualMs, ms);
    this.#stalls ??= new StallMeter(now);
    if (isStalled) {
      this.#stalledCount++;
      this.#stalls.add(ms, !this.#isStalled, now);
    }
    this.#isStalled = isStalled;
  }

  figure(now: number): Figure {
    this.#endPeriod(now);
    const times = this.#periods.slice(-periodCount).map(({ ms }) => ms);
    if (times.length === 0 && this.#open === undefined) return noFigure;
    const meanMs = times.reduce((sum, ms) => sum + ms / times.length, 0);
    const figure = {
      lowMs: times.length < periodCount ? 0 : Math.round(Math.min(...times)),
      highMs: Math.round(Math.max(meanMs, times.at(-1) ?? 0, this.#openMs())),
    };
    const isTooNew = this.#addedAt - (this.#beganAt ?? now) < spanMsMin;
    return isTooNew ? { isUnknown: true, ...figure } : figure;
  }

  resourceFigure(now: number): ResourceFigure {
    const figure = { ...this.figure(now), ...this.#stalls?.stalls(now) };
    const steadyMs = this.#steadyMs();
    return steadyMs < figure.lowMs ? { steadyMs, ...figure } : figure;
  }

  /** The latency in the latest period that has ended. It shows a change sooner than the figure does. */
  latestMs(now: number): number {
    this.#endPeriod(now);
    const latest = this.#periods.at(-1);
    if (latest === undefined) return 0;
    return latest.sampleCount < sampleCountMin ? this.figure(now).lowMs : latest.ms;
  }

  /**
   * The base latency, such as that which the length of a link causes: the highest of the minimums of the last
   * three periods.
   */
  baseLatencyMs(now: number): number {
    this.#endPeriod(now);
    const openMs = this.#periods.length > 0 ? 0 : (this.#open?.quantile(0) ?? 0);
    const times = this.#periods.slice(-periodCount).map(({ shortestMs }) => shortestMs);
    return Math.round(Math.max(openMs, ...times));
  }

  /** A few measurements may all have met stalls, so under a very light load, more periods must agree. */
  #steadyMs(): number {
    let [ms, spanMs] = [Infinity, 0];
    for (const [place, period] of this.#periods.toReversed().entries()) {
      ms = Math.min(ms, period.steadyMs);
      spanMs += period.spanMs;
      if (place + 1 >= periodCount && spanMs >= spanMsMin) return Math.round(ms);
    }
    return 0;
  }

  #openMs(): number {
    const averageMs = this.#spanMs > 0 ? this.#weightedSum / this.#spanMs : 0;
    return Math.max(averageMs, this.#open?.quantile(share) ?? 0);
  }

  /** This is not part of `add`, since V8 would then compile the callers of `add` again when the first period ends. */
  #beginPeriod(now: number): void {
    this.#endPeriod(now);
    this.#isFirstPeriod = this.#periods.length === 0;
    this.#endsAt = (now < this.#endsAt + periodMs ? this.#endsAt : now) + periodMs;
  }

  #endPeriod(now: number): void {
    if (now < this.#endsAt) return;
    const open = this.#open;
    if (open !== undefined) {
      const ms = this.#openMs();
      const steadyShare = Math.max(0.5, share * (1 - this.#stalledCount / open.count));
      const ended = {
        ms,
        steadyMs: this.#stalledCount === 0 ? ms : open.quantile(steadyShare),
        spanMs: this.#spanMs,
        shortestMs: open.quantile(0),
        sampleCount: open.count,
      };
      const before = this.#periods.at(-1);
      // A stall that fills a whole period is steady slowness, which began in the period before. Under a light
      // load, the only measurement of a period may have met a short stall, so the measurements must also take
      // half of the period.
      const isFilled = this.#stalledCount === open.count && open.count * ms >= periodMs / 2;
      if (before !== undefined && isFilled) before.steadyMs = before.ms;
      this.#periods = [...this.#periods, ended].slice(-keptCount);
      this.#usualMs = open.quantile(0.5);
      this.#open = undefined;
      this.#spanMs = this.#weightedSum = this.#stalledCount = 0;
    }
    if (now - this.#endsAt <= memoryMs || this.#periods.length === 0) return;
    this.#periods = [];
    this.#usualMs = Infinity;
    this.#stalls = undefined;
  }
}
