import { electionMsOf, type WholePlan } from "../plan/plan.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";

/**
 * Remembers when a disk was last slow, full or failing, to tell a true warning about a snapshot from a
 * false one.
 */
export class DiskTroubles {
  readonly #timeline: { readonly now: Microseconds };
  /** For how long the process may run after the end of a trouble, before it has warned of it. */
  readonly #noticeUs: Microseconds;
  // These move on by the length of a pause, since a paused process cannot warn.
  #delayedUntil: Microseconds = -Infinity;
  #fullUntil: Microseconds = -Infinity;
  #failedUntil: Microseconds = -Infinity;
  #pausedAt: Microseconds = 0;

  constructor(timeline: { readonly now: Microseconds }, plan: WholePlan) {
    this.#timeline = timeline;
    // A wait must reach its limit before the host sees it, by a clock that may be four times too slow.
    this.#noticeUs = 4 * (plan.snapshotStallMs + 2 * electionMsOf(plan)) * usPerMs;
  }

  /** A slow or stuck disk delays a call until `endAt`. */
  onDelayed(endAt: Microseconds): void {
    this.#delayedUntil = Math.max(this.#delayedUntil, endAt);
    // A snapshot that did not fit, or has met an error, fails only once its file has been removed.
    if (this.#isRecent(this.#failedUntil)) this.#failedUntil = Math.max(this.#failedUntil, endAt);
    if (this.#isRecent(this.#fullUntil)) this.#fullUntil = Math.max(this.#fullUntil, endAt);
  }

  /** The system fails a call of the disk. */
  onFailed(): void {
    this.#failedUntil = Math.max(this.#failedUntil, this.#timeline.now);
  }

  setFull(isFull: boolean): void {
    this.#fullUntil = isFull ? Infinity : Math.min(this.#fullUntil, this.#timeline.now);
  }

  onPause(): void {
    this.#pausedAt = this.#timeline.now;
  }

  onResume(): void {
    const pausedSince = (at: Microseconds): Microseconds =>
      Math.max(0, this.#timeline.now - Math.max(at, this.#pausedAt));
    this.#delayedUntil += pausedSince(this.#delayedUntil);
    this.#fullUntil += pausedSince(this.#fullUntil);
    this.#failedUntil += pausedSince(this.#failedUntil);
  }

  /** Whether the disk has lately done what the `message` of a warning about a snapshot blames it for. */
  explains(message: string): boolean {
    if (message.includes("(disk_full: ")) return this.#isRecent(this.#fullUntil);
    if (message.includes("(storage_failed: ")) return this.#isRecent(this.#failedUntil);
    return /has waited .* for the disk/.test(message) && this.#isRecent(this.#delayedUntil);
  }

  #isRecent(at: Microseconds): boolean {
    return this.#timeline.now <= at + this.#noticeUs;
  }
}
