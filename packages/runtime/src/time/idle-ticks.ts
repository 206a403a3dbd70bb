import { type LogIndex, type Message, none, type RaftNode, type Ticks } from "@quorate/core";
import {
  isOneOfMany,
  leaderStride,
  type TickSchedule,
  idleLearnerTimeouts,
  type TickOptions,
} from "./idle.ts";

/** What these ticks depend on. */
export type TickedNode = Pick<
  RaftNode,
  "id" | "role" | "leader" | "confState" | "commitIndex" | "lastIndex"
>;

/**
 * When a member of a group that forms itself takes its ticks. To wake up is most of what an idle process
 * costs, so a leader, and a learner of a large group, then take several at a time.
 *
 * Such a learner gets a heartbeat only once in `idleLearnerTimeouts`, and would give up its leader in
 * between. So its core gets no ticks for that long after each. A candidate that asks for its vote ends
 * this: a change that it has not heard of may have made it a voter.
 */
export class IdleTicks implements TickSchedule {
  readonly #options: TickOptions;
  readonly #node: TickedNode;
  /** The end of the log, and the ticks since that last moved, or something else happened. */
  #lastIndex: LogIndex = none;
  #quietTicks: Ticks = 0;
  /** The ticks since the leader was heard that the core has not got. */
  #heldTicks: Ticks = 0;
  #isVoteWanted = false;

  constructor(options: TickOptions, node: TickedNode) {
    this.#options = options;
    this.#node = node;
  }

  stride(isCalm: boolean): Ticks {
    const { electionTimeoutTicks, leaseReads } = this.#options;
    const { role, commitIndex, lastIndex } = this.#node;
    if (!isCalm || lastIndex !== this.#lastIndex || commitIndex !== lastIndex) this.#quietTicks = 0;
    this.#lastIndex = lastIndex;
    if (this.#quietTicks < electionTimeoutTicks || leaseReads) return 1;
    if (role === "leader") return leaderStride(this.#options);
    return this.#holdsTicks ? Math.ceil(electionTimeoutTicks / 2) : 1;
  }

  onTicks(count: Ticks): Ticks {
    this.#quietTicks += count;
    if (this.#isVoteWanted) {
      const owed = this.#heldTicks;
      this.#heldTicks = 0;
      return owed + count;
    }
    if (!this.#holdsTicks) return count;
    this.#heldTicks += count;
    return 0;
  }

  onMessage({ kind, from }: Message): void {
    if (kind === "pre-vote" || kind === "request-vote") this.#isVoteWanted = true;
    else if (from === this.#node.leader && (kind === "heartbeat" || kind === "append-entries")) {
      this.#heldTicks = 0;
      this.#isVoteWanted = false;
    }
  }

  /** A peer has connected, and should not wait long for a heartbeat. */
  onConnected(): void {
    this.#quietTicks = 0;
  }

  get #holdsTicks(): boolean {
    const { id, leader, confState } = this.#node;
    return (
      leader !== none &&
      !this.#isVoteWanted &&
      this.#heldTicks < idleLearnerTimeouts * this.#options.electionTimeoutTicks &&
      isOneOfMany(confState, id)
    );
  }
}
