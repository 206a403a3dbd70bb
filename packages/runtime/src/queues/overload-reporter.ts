import type { CommandWindow } from "./command-window.ts";
import type { Load } from "./load.ts";
import { RefusalMeter, type Refused } from "./refusal-meter.ts";

/** An overload is reported as often as a replica ticks by default, in milliseconds. */
const noteMs = 100;

/**
 * Tells a replica of the overload of a `CallQueue` in front of it. The replica sees only the calls that got through,
 * and could not raise the finding `overloaded` otherwise. The queues of clients have no replica, and no reporter.
 */
export class OverloadReporter {
  readonly refusals: RefusalMeter = new RefusalMeter();
  readonly #report: (refusingMs?: number) => void;
  #notedAt = -Infinity;
  #refusalsNotedAt = -Infinity;

  /**
   * `report` is called ten times a second while the queue is overloaded, and does not drain. While the queue keeps
   * refusing many calls, it is also called that often with the time for which it has.
   */
  constructor(report: (refusingMs?: number) => void) {
    this.#report = report;
  }

  /** The queue has brought its `load` up to date. */
  onLoad(load: Load, now: number): void {
    if (!load.isPressing(now) || now - this.#notedAt < noteMs) return;
    this.#notedAt = now;
    this.#report();
  }

  /** The queue has refused a call. */
  onRefused(call: Refused, window: CommandWindow, now: number): void {
    this.refusals.onLate(call, window, now);
    const refusingMs = this.refusals.refusingMs(now);
    if (refusingMs === 0 || now - this.#refusalsNotedAt < noteMs) return;
    this.#refusalsNotedAt = now;
    this.#report(refusingMs);
  }
}
