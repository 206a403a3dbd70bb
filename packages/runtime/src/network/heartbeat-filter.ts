import type { Message, NodeId, Ticks } from "@quorate/core";
import { isOneOfMany, idleLearnerTimeouts } from "../time/idle.ts";
import type { CoreView } from "../api/core.ts";

type Heartbeat = Extract<Message, { readonly kind: "heartbeat" }>;

/**
 * Suppresses the heartbeats that tell a member nothing new, so that a leader can have many members. To the
 * protocol, they are messages that were lost. A member that has the whole log, and knows that it is committed,
 * needs
 *
 * - as a voter, one whenever the leader takes ticks, and those that confirm reads;
 * - as a learner, two in an election timeout: it neither campaigns nor confirms reads;
 * - as a learner of a large group in which all is well, one in `idleLearnerTimeouts` election timeouts.
 */
export class HeartbeatFilter {
  readonly #node: CoreView;
  readonly #timeoutTicks: Ticks;
  /** What each peer was sent last, until its next heartbeat is due. */
  readonly #toVoters = new Map<NodeId, Heartbeat>();
  readonly #toLearners = new Map<NodeId, Heartbeat>();
  /** The ticks since the heartbeats for learners were last due. */
  #waitedTicks: Ticks = 0;

  constructor(node: CoreView, electionTimeoutTicks: Ticks) {
    this.#node = node;
    this.#timeoutTicks = electionTimeoutTicks;
  }

  /** Returns `messages` without the heartbeats that need not be sent. */
  select(messages: readonly Message[]): readonly Message[] {
    if (!messages.some(({ kind }) => kind === "heartbeat")) return messages;
    const { lastIndex, confState } = this.#node;
    return messages.filter((message) => {
      if (message.kind !== "heartbeat") return true;
      const { to, term, commitIndex, readRound } = message;
      const isLearner = confState.learners.includes(to);
      const sent = isLearner ? this.#toLearners : this.#toVoters;
      const last = sent.get(to);
      const isKnown = last?.term === term && last.commitIndex === commitIndex;
      if (isKnown && commitIndex === lastIndex && (isLearner || last.readRound === readRound)) {
        return false;
      }
      sent.set(to, message);
      return true;
    });
  }

  /**
   * Forgets which heartbeats `peer` was sent, because it may now be another process that knows no
   * leader yet.
   */
  onConnected(peer: NodeId): void {
    this.#toVoters.delete(peer);
    this.#toLearners.delete(peer);
  }

  /** The core is about to get `count` ticks. `isCalm`: all members are well, and no change of them waits. */
  onTicks(count: Ticks, isCalm: boolean): void {
    if (this.#toVoters.size > 0) this.#toVoters.clear();
    const [learner] = this.#toLearners.keys();
    if (learner === undefined) return;
    this.#waitedTicks += count;
    const isDue =
      isCalm && isOneOfMany(this.#node.confState, learner)
        ? this.#waitedTicks >= idleLearnerTimeouts * this.#timeoutTicks
        : 2 * this.#waitedTicks > this.#timeoutTicks || this.#endsHalf(count);
    if (!isDue && this.#node.role === "leader") return;
    this.#toLearners.clear();
    this.#waitedTicks = 0;
  }

  /**
   * Whether `count` ticks cross the middle or the end of the period of the quorum check. That check forgets
   * who has answered. A learner that then got no heartbeat would seem inactive, which delays its promotion.
   */
  #endsHalf(count: Ticks): boolean {
    const { electionElapsedTicks: elapsed } = this.#node.status();
    const halfOf = (ticks: Ticks): number => Math.floor((2 * ticks) / this.#timeoutTicks);
    return halfOf(elapsed + count) !== halfOf(elapsed);
  }
}
