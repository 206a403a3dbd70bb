import { byteStringOf, type KeyValue } from "@quorate/store";
import { processOf } from "./reaper.ts";

/** The delay for a challenger after the first restart, and the longest delay, in milliseconds. */
const delayMsMin = 1000;
const delayMsMax = 60_000;
/** After how long without a challenger the earlier ones are forgotten, in milliseconds. */
const calmMs = 120_000;

/**
 * Decides when a leader yields to a *challenger*, which is a candidate with a higher priority. It
 * yields at once, unless challengers keep coming from new processes, as in a crash loop. Then each
 * must stay twice as long as the one before.
 */
export class Challengers {
  /** How many times one challenger has replaced another, since there was last none for `calmMs`. */
  restartCount = 0;
  readonly #priority: number;
  #last: { readonly process: string; readonly dueMs: number } | undefined;
  #seenMs = -Infinity;

  constructor(priority: number) {
    this.#priority = priority;
  }

  /**
   * Whether a key belongs to a challenger. A value that `lead` has not written counts as priority
   * 0.
   */
  includes({ value }: KeyValue): boolean {
    return Number(/"priority":(\d+)/.exec(byteStringOf(value))?.[1] ?? 0) > this.#priority;
  }

  /**
   * Returns the milliseconds until the leader of `queue` must yield, or `Infinity` if it has no
   * challenger.
   */
  waitMs(queue: readonly KeyValue[], nowMs: number): number {
    const [oldest] = queue
      .filter((entry) => this.includes(entry))
      .sort((one, other) => one.createRevision - other.createRevision);
    if (oldest === undefined) return Infinity;
    const process = processOf(oldest) ?? oldest.lease;
    if (this.#last?.process !== process) {
      this.restartCount = nowMs - this.#seenMs < calmMs ? this.restartCount + 1 : 0;
      const delayMs = Math.min(delayMsMin * 2 ** (this.restartCount - 1), delayMsMax);
      this.#last = { process, dueMs: this.restartCount === 0 ? nowMs : nowMs + delayMs };
    }
    this.#seenMs = nowMs;
    return Math.max(this.#last.dueMs - nowMs, 0);
  }
}
