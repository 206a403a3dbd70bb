import { type LogIndex, none, RaftError, type RaftNode, type Ticks } from "@quorate/core";
import type { BatchSize } from "./batch-size.ts";

/** A state machine is stalled once an entry has waited for it for this many election timeouts. */
const stalledTimeouts = 2;

/**
 * The most work for the state machine that a leader lets into its log, in milliseconds. It is half of the
 * time that a held command has left when it is let in.
 */
const workMsMax = 500;

/** How time is counted. */
export interface LagTiming {
  readonly tickMs: number;
  readonly electionTimeoutTicks: Ticks;
}

/**
 * Measures how far the state machine is behind the log, and tells a leader when to hold commands back. A
 * command that times out in the log has an unknown outcome, and still takes the state machine's time. One
 * that waits outside the log can be refused, or go to the next leader.
 *
 * Time is counted in ticks, so that a pause of the process is not blamed on the state machine.
 */
export class ApplyLag {
  readonly #node: RaftNode;
  readonly #batchSize: BatchSize;
  readonly #timeoutTicks: Ticks;
  readonly #workMsMax: number;
  /** An entry that is committed and durable here, and for how long it has been. */
  #dueIndex: LogIndex = none;
  #dueTicks: Ticks = 0;
  #overloadedTicks: Ticks = 0;
  #ticksSinceHold: Ticks = Number.POSITIVE_INFINITY;

  constructor({ tickMs, electionTimeoutTicks }: LagTiming, node: RaftNode, batchSize: BatchSize) {
    this.#node = node;
    this.#batchSize = batchSize;
    this.#timeoutTicks = electionTimeoutTicks;
    this.#workMsMax = Math.min(workMsMax, (tickMs * electionTimeoutTicks) / 2);
  }

  /** For how long an entry has been waiting for the state machine; 0 if none has since the last tick. */
  get waitingTicks(): Ticks {
    return this.#node.appliedIndex < this.#dueIndex ? this.#dueTicks : 0;
  }

  /** Whether the state machine hangs, or is so far behind that this node should not lead. */
  get isStalled(): boolean {
    return this.waitingTicks >= stalledTimeouts * this.#timeoutTicks;
  }

  /** For how long this leader has been holding commands back while its state machine had work. */
  get overloadedTicks(): Ticks {
    return this.#overloadedTicks;
  }

  /** Whether a leader should append no further command now. */
  get isFull(): boolean {
    const { lastIndex, appliedIndex } = this.#node;
    const countMax = this.#batchSize.countWithin(this.#workMsMax);
    return lastIndex - appliedIndex >= countMax || this.waitingTicks >= this.#timeoutTicks;
  }

  /** A command was held back because `isFull`. */
  onHeld(): void {
    const { commitIndex, appliedIndex } = this.#node;
    if (commitIndex > appliedIndex) this.#ticksSinceHold = 0;
  }

  /** The error for a command that cannot be held back any longer. */
  delay(): RaftError {
    const { id, lastIndex, commitIndex, appliedIndex } = this.#node;
    const cause =
      commitIndex > appliedIndex
        ? "its state machine: write less at a time, or find out why the state machine is slow"
        : "a majority of the voters";
    const count = lastIndex - appliedIndex;
    return new RaftError("busy", `${count} earlier entries of node ${id} are waiting for ${cause}`);
  }

  /** `count` ticks have passed. */
  onTicks(count: Ticks): void {
    const isOverloaded = 2 * this.#ticksSinceHold < this.#timeoutTicks;
    this.#overloadedTicks = isOverloaded ? this.#overloadedTicks + count : 0;
    this.#ticksSinceHold += count;
    const { appliedIndex, commitIndex } = this.#node;
    if (appliedIndex < this.#dueIndex) {
      this.#dueTicks += count;
    } else if (appliedIndex < commitIndex) {
      this.#dueIndex = Math.min(commitIndex, this.#node.status().persistedIndex);
      this.#dueTicks = 0;
    }
  }
}
