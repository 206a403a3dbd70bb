import { type LogIndex, none, type Ticks } from "@quorate/core";
import type { CoreView } from "../api/core.ts";

/** A state machine is stalled once an entry has waited for it for this many election timeouts. */
const stalledTimeouts = 2;

/**
 * Measures how far the state machine is behind the log. Time is counted in ticks, so that a pause of the
 * process is not blamed on the state machine.
 */
export class ApplyLag {
  readonly #node: CoreView;
  readonly #timeoutTicks: Ticks;
  /** An entry that is committed and durable here, and for how long it has been. */
  #dueIndex: LogIndex = none;
  #dueTicks: Ticks = 0;

  constructor(electionTimeoutTicks: Ticks, node: CoreView) {
    this.#node = node;
    this.#timeoutTicks = electionTimeoutTicks;
  }

  /** For how long an entry has been waiting for the state machine; 0 if none has since the last tick. */
  get waitingTicks(): Ticks {
    return this.#node.appliedIndex < this.#dueIndex ? this.#dueTicks : 0;
  }

  /** Whether the state machine hangs, or is so far behind that this node should not lead. */
  get isStalled(): boolean {
    return this.waitingTicks >= stalledTimeouts * this.#timeoutTicks;
  }

  onTicks(count: Ticks): void {
    const { appliedIndex, commitIndex } = this.#node;
    if (appliedIndex < this.#dueIndex) {
      this.#dueTicks += count;
    } else if (appliedIndex < commitIndex) {
      this.#dueIndex = Math.min(commitIndex, this.#node.status().persistedIndex);
      this.#dueTicks = 0;
    }
  }
}
