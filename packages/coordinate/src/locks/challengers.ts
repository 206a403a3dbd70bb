import { byteStringOf, type KeyValue } from "@quorate/store";
import { processOf } from "./reaper.ts";

/** How long the first successor of a challenger waits, and the longest wait, in milliseconds. */
const delayMsMin = 1000;
const delayMsMax = 60_000;
/** After how long without a challenger the earlier ones are forgotten, in milliseconds. */
const calmMs = 120_000;

/**
 * When a leader gives way to a candidate with a higher priority: at once, unless such candidates keep coming
 * from new processes, as in a crash loop. Then each must stay twice as long as the one before.
 */
export class Challengers {
  /** How many have taken the place of another since it was calm. */
  restartCount = 0;
  readonly #priority: number;
  #last: { readonly process: string; readonly dueMs: number } | undefined;
  #seenMs = -Infinity;

  constructor(priority: number) {
    this.#priority = priority;
  }

  /** 0 is the priority of a value that somebody else has written. */
  includes({ value }: KeyValue): boolean {
    return Number(/"priority":(\d+)/.exec(byteStringOf(value))?.[1] ?? 0) > this.#priority;
  }

  /** How many milliseconds are left until the leader of `queue` gives way; `Infinity` if to nobody. */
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
