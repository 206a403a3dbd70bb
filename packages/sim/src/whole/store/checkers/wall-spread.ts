import type { NodeId } from "@quorate/core";

/**
 * By how much a member may overrate the age of a checkpoint, if it judges by the time of day of a majority.
 * That is how far the clocks have drifted apart in a run, plus how far those of a majority have been set.
 */
export class WallSpread {
  #driftMsMin = Infinity;
  #driftMsMax = -Infinity;
  /** The furthest that the time of day of each node has been set ahead, and set back. */
  readonly #aheadMs = new Map<NodeId, number>();
  readonly #backMs = new Map<NodeId, number>();
  #quorumMin = Infinity;

  get ms(): number {
    const driftMs = Math.max(0, this.#driftMsMax - this.#driftMsMin);
    return driftMs + this.#ofMajority(this.#aheadMs) + this.#ofMajority(this.#backMs);
  }

  /** The group has a configuration in which `count` voters are a majority. */
  noteQuorum(count: number): void {
    this.#quorumMin = Math.min(this.#quorumMin, count);
  }

  /** The time of day of `node` is `aheadMs` ahead of the `FastestClock`, and was set ahead by `setMs`. */
  note(node: NodeId, aheadMs: number, setMs: number): void {
    this.#driftMsMin = Math.min(this.#driftMsMin, aheadMs - setMs);
    this.#driftMsMax = Math.max(this.#driftMsMax, aheadMs - setMs);
    if (setMs === 0) return;
    const furthest = setMs > 0 ? this.#aheadMs : this.#backMs;
    furthest.set(node, Math.max(furthest.get(node) ?? 0, Math.abs(setMs)));
  }

  #ofMajority(furthest: ReadonlyMap<NodeId, number>): number {
    return [...furthest.values()].sort((a, b) => b - a)[this.#quorumMin - 1] ?? 0;
  }
}
