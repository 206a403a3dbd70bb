/**
 * How far the times of day of all processes have been apart in a run, at one moment or at different ones.
 * A member that tells the age of a checkpoint by them may overrate it by that much.
 */
export class WallSpread {
  #aheadMsMin = Infinity;
  #aheadMsMax = -Infinity;

  get ms(): number {
    return Math.max(0, this.#aheadMsMax - this.#aheadMsMin);
  }

  /** The time of day of some process is `aheadMs` ahead of the `FastestClock`. */
  note(aheadMs: number): void {
    this.#aheadMsMin = Math.min(this.#aheadMsMin, aheadMs);
    this.#aheadMsMax = Math.max(this.#aheadMsMax, aheadMs);
  }
}
