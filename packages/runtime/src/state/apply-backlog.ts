import { assert, type LogIndex, none, type RaftNode, totalEntryBytes } from "@quorate/core";
import { LogMeter } from "./log-meter.ts";

/** How far the log has advanced, and what it holds. */
type Progress = Pick<RaftNode, "appliedIndex" | "commitIndex" | "entries" | "snapshot">;

/** The limit is measured in this many portions. */
const portionCount = 16;

/**
 * Measures the committed entries that wait for the state machine. They stay in the log until it has applied
 * them, so their number must be limited while it hangs, or is slower than the group.
 *
 * Entries that were already committed when the replica started do not count: most are on the disk only.
 */
export class ApplyBacklog {
  readonly #node: Progress;
  readonly #meter: LogMeter;
  #countedIndex: LogIndex;

  /** `bytesMax` is the limit to enforce. */
  constructor(node: Progress, bytesMax: number) {
    this.#node = node;
    this.#countedIndex = node.commitIndex;
    this.#meter = new LogMeter(Math.ceil(bytesMax / portionCount), node.commitIndex);
  }

  /** The size of the waiting entries as of the last `count`. It may be a portion and a batch too high. */
  get bytes(): number {
    return this.#meter.bytesAfter(this.#node.appliedIndex);
  }

  /**
   * Counts what was committed since the last call, unless it is already applied, or covered by a snapshot.
   */
  count(): void {
    const { commitIndex } = this.#node;
    if (commitIndex === this.#countedIndex) return;
    assert(commitIndex > this.#countedIndex, "I8: the commit index never goes back");
    const { appliedIndex, snapshot } = this.#node;
    const doneIndex = Math.max(appliedIndex, snapshot?.index ?? none);
    if (doneIndex >= this.#countedIndex) this.#meter.reset(doneIndex);
    else this.#meter.forget(doneIndex);
    const from = Math.max(doneIndex, this.#countedIndex) + 1;
    this.#countedIndex = commitIndex;
    if (from <= commitIndex) {
      this.#meter.add(commitIndex, totalEntryBytes(this.#node.entries(from, commitIndex)));
    }
  }
}
