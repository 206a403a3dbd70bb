import { type Message, type NodeId, none, type Term } from "@quorate/core";
import type { CoreOf } from "../api/core.ts";
import { spareVoters } from "../base/majority.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { Campaigner, ElectionQueue } from "./election-queue.ts";
import { grantsPreVote } from "./fast-failover.ts";

type UsedComponents = ComponentsWith<"network" | "disk" | "leadership", CoreOf<"leadership">>;

/**
 * Makes a *copy*, the replica of one group on a host of many groups, wait before it starts an election. The
 * host's `ElectionQueue` limits concurrent elections, so that they do not overload its disk, and a *turn* is
 * its permit for one campaign. The core knows nothing of this: to it, the wait looks like lost messages or a
 * slow clock, both of which Raft tolerates.
 *
 * With `preVote`, the copy's requests for pre-votes are dropped until its turn. Without it, the copy does not
 * get the tick at which its timer would fire. Either way it has not voted for itself, and answers other
 * candidates as always. If it lets a turn pass, its timer makes it ask for another. It also lets the turn pass
 * if, without `preVote`, its timeout has grown meanwhile.
 */
export class ElectionTurn implements Campaigner {
  readonly #components: UsedComponents;
  readonly #queue: ElectionQueue;
  readonly #hasPreVote: boolean;
  /** The term and the vote when a campaign was held back, unless this copy has granted a pre-vote since. */
  #held: { readonly term: Term; readonly vote: NodeId } | undefined;
  /** Whether the next pre-votes, or the next tick, may pass. This does not expire, however late a busy process is. */
  #hasTurn = false;
  /** The latest term in which this copy has written to its log under a leader. */
  #ledTerm: Term = none;

  constructor(components: UsedComponents, queue: ElectionQueue) {
    this.#components = components;
    this.#queue = queue;
    this.#hasPreVote = components.options.raft.preVote !== false;
  }

  /**
   * Whether this copy would campaign if it had its turn. It would not if it has voted meanwhile, since it would
   * cut that election short.
   */
  get isWaiting(): boolean {
    const { node } = this.#components;
    if (this.#held?.term !== node.term || this.#held.vote !== node.status().vote) return false;
    return this.#hasPreVote ? node.role === "pre-candidate" : this.#isTimerDue();
  }

  /** Whether `message` must not leave. A pre-vote that cannot win leads to no write, and so needs no turn. */
  withholds({ kind }: Message): boolean {
    return kind === "pre-vote" && !this.#hasTurn && this.#reachesMajority() && this.#mustWait();
  }

  /** A tick is due. Returns whether the core must not get it, since its campaign would write at once. */
  holdsTick(): boolean {
    this.#queue.advance();
    if (this.#hasPreVote) return false;
    const isHeld = !this.#hasTurn && this.#isTimerDue() && this.#mustWait();
    this.#hasTurn = false;
    return isHeld;
  }

  onTurn(): boolean {
    const { node, loop, leadership, disk } = this.#components;
    const isAble = !leadership.own.isFrozen && !disk.guard.isAtRest;
    const isWanted = this.isWaiting && isAble && this.#reachesMajority();
    this.#held = undefined;
    if (!isWanted) return false;
    this.#hasTurn = true;
    // The core must see its timer fire, since that is how it finds out that its timeout is too short.
    if (!this.#hasPreVote) return true;
    loop.resume(() => node.campaign());
    loop.wake();
    return true;
  }

  onSent(messages: readonly Message[]): void {
    if (this.#hasTurn && messages.some(({ kind }) => kind === "pre-vote")) this.#hasTurn = false;
    // A copy that has granted a pre-vote lets its turn pass, or it might split the vote with that candidate.
    if (this.#held !== undefined && messages.some(grantsPreVote)) this.#held = undefined;
  }

  /** An election writes terms and votes, and then the first entry of its leader. */
  onWrite(write: Promise<unknown>): void {
    const { leader, term } = this.#components.node;
    this.#queue.onWrite(this, write, leader === none || term !== this.#ledTerm);
    if (leader !== none) this.#ledTerm = term;
  }

  stop(): void {
    this.#held = undefined;
    this.#queue.leave(this);
  }

  /**
   * Takes a turn, or else joins the queue and returns true. A campaign that cannot reach a majority does not
   * join, and so gets only a turn that no other copy waits for.
   */
  #mustWait(): boolean {
    this.#held = undefined;
    if (this.#queue.take(this)) return false;
    if (this.#reachesMajority()) {
      const { term, vote } = this.#components.node.status();
      this.#held = { term, vote };
      this.#queue.join(this);
    }
    return true;
  }

  #reachesMajority(): boolean {
    const { node, network } = this.#components;
    return spareVoters(node.confState, (id) => id === node.id || !network.isAway(id)) >= 0;
  }

  /** Whether the next tick would start a campaign, and may wait. */
  #isTimerDue(): boolean {
    const { node, options } = this.#components;
    if (node.role === "leader" || node.confState.learners.includes(node.id)) return false;
    const { electionElapsedTicks, electionTimeoutTicks, leasePromiseTicks } = node.status();
    // A node refuses its vote for an election timeout after it last heard from a leader. If its ticks were held
    // back in that time, it would go on refusing.
    const isLoyal = node.leader !== none && electionElapsedTicks < options.electionTimeoutTicks;
    return electionElapsedTicks + 1 >= electionTimeoutTicks && !isLoyal && leasePromiseTicks === 0;
  }
}
