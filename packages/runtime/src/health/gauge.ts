import { Durations } from "../time/durations.ts";

/** The length of a window, in milliseconds. */
export const windowMs = 5000;

/** How many windows make a figure. */
const windowCount = 3;

/** Which quantile stands for a window. A median hides lost packets, and the longest times are noise. */
const share = 0.9;

/** Windows are successive unless nothing was measured between them for this long, in milliseconds. */
const gapMsMax = 45_000;

/** After this long without a measurement, all earlier ones are forgotten, in milliseconds. */
export const memoryMs = 600_000;

/** A window with fewer measurements says nothing by itself. */
const sampleCountMin = 3;

/** How long something has lately taken, in whole milliseconds. */
export interface Figure {
  /** What it has taken at least, in each of the last three windows. 0 until there are three. */
  readonly lowMs: number;
  /** What it may well take: the mean of those windows, or the latest one if that is more. */
  readonly highMs: number;
}

/** The figure of something that was never measured. */
export const noFigure: Figure = { lowMs: 0, highMs: 0 };

interface Window {
  readonly ms: number;
  readonly shortestMs: number;
  readonly sampleCount: number;
}

/** Turns measured times into a `Figure`. It has no timer, and skips windows in which nothing was measured. */
export class Gauge {
  /** The latest windows that have ended, the oldest first. */
  #windows: readonly Window[] = [];
  #successiveCount = 0;
  #open: Durations | undefined;
  #endsAt = -Infinity;

  add(ms: number, now: number): void {
    if (now >= this.#endsAt) {
      this.#endWindow(now);
      this.#endsAt = (now < this.#endsAt + windowMs ? this.#endsAt : now) + windowMs;
    }
    (this.#open ??= new Durations()).add(Math.max(0, ms));
  }

  figure(now: number): Figure {
    this.#endWindow(now);
    const times = this.#windows.map(({ ms }) => ms);
    const meanMs = times.reduce((sum, ms) => sum + ms / times.length, 0);
    const latestMs = this.#successiveCount > 0 ? times.at(-1) : this.#open?.quantile(share);
    return {
      lowMs: this.#successiveCount < windowCount ? 0 : Math.round(Math.min(...times)),
      highMs: Math.round(Math.max(meanMs, latestMs ?? 0)),
    };
  }

  /** The time in the latest window. It shows a change sooner than the figure does. */
  latestMs(now: number): number {
    this.#endWindow(now);
    const latest = this.#successiveCount > 0 ? this.#windows.at(-1) : undefined;
    if (latest === undefined) return 0;
    return latest.sampleCount < sampleCountMin ? this.figure(now).lowMs : latest.ms;
  }

  /**
   * The part of the time that every measurement of some recent window had, such as the distance of a link.
   */
  fixedMs(now: number): number {
    this.#endWindow(now);
    const openMs = this.#successiveCount > 0 ? 0 : (this.#open?.quantile(0) ?? 0);
    return Math.round(Math.max(openMs, ...this.#windows.map(({ shortestMs }) => shortestMs)));
  }

  #endWindow(now: number): void {
    if (now < this.#endsAt) return;
    const open = this.#open;
    if (open !== undefined) {
      const ended = {
        ms: open.quantile(share),
        shortestMs: open.quantile(0),
        sampleCount: open.count,
      };
      this.#windows = [...this.#windows, ended].slice(-windowCount);
      this.#successiveCount++;
      this.#open = undefined;
    }
    if (now - this.#endsAt > gapMsMax) this.#successiveCount = 0;
    if (now - this.#endsAt > memoryMs) this.#windows = [];
  }
}
