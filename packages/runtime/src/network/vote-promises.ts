import {
  committedIndex,
  type HeartbeatResponse,
  isMember,
  type Message,
  type NodeId,
  none,
  type Term,
  votersOf,
} from "@quorate/core";
import type { TimingDifference } from "../api/observations.ts";
import type { ComponentsWith } from "../base/components.ts";
import { leaseMsOf } from "../options/read-lease.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** The newest round that a member has confirmed, and what it promised in that very answer. */
interface Confirmation {
  readonly round: number;
  readonly promiseMs: number;
}

/** A promise of a member that is not the same as its leader's, and when the leader first saw it. */
interface Differing {
  readonly promiseMs: number;
  readonly sinceMs: number;
}

/**
 * Exchanges the *promises* on which leader leases rest (thesis §6.4.1): for how long a node withholds its vote
 * after it has heard from a leader. The thesis assumes that all nodes have the same election timeout. Here their
 * options may differ, so a node with `leaseReads` states its promise in every heartbeat and in every answer to
 * one. A node without it states a promise of 0, but only to a leader that has stated one. A *round* is one
 * numbered heartbeat to each follower.
 *
 * A promise counts only for the answer that carries it. A network may hide that a peer has restarted with other
 * options, so nothing that the peer has said earlier holds for its later answers.
 */
export class VotePromises {
  /** This node's own promise, in milliseconds of true time. */
  readonly ownMs: number;
  readonly #components: ComponentsWith<never>;
  /** The newest term whose leader has stated a promise to this node. */
  #askedTerm: Term = none;
  /** The term of leadership that the fields below belong to. */
  #term: Term = none;
  #sentRound: number = none;
  readonly #confirmations = new LazyMap<NodeId, Confirmation>();
  readonly #differing = new LazyMap<NodeId, Differing>();

  constructor(components: ComponentsWith<never>) {
    const { options } = components;
    this.ownMs = options.leaseReads ? Math.floor(leaseMsOf(options)) : 0;
    this.#components = components;
  }

  /** The newest round of this leader that has left. A heartbeat of a later round will leave after this call. */
  sentRound(): number {
    this.#followTerm();
    return this.#sentRound;
  }

  /** Returns `messages`, which are about to be sent, with this node's promise in those that need it. */
  stated(messages: readonly Message[]): readonly Message[] {
    if (this.ownMs === 0 && this.#askedTerm === none) return messages;
    return messages.map((message) => this.#stated(message));
  }

  /** The core has taken `message`. */
  onMessage(message: Message): void {
    if (message.kind === "heartbeat-response") this.#onAnswer(message);
    else if (message.kind === "heartbeat" && message.promiseMs !== undefined) {
      this.#askedTerm = Math.max(this.#askedTerm, message.term);
    }
  }

  /**
   * The longest time that a majority of the voters has promised in answers to rounds after `round`, in
   * milliseconds. It is at most this leader's own promise.
   */
  promisedMsAfter(round: number): number {
    const { id: own, confState } = this.#components.node;
    this.#followTerm();
    const promiseOf = (id: NodeId): number => {
      if (id === own) return this.ownMs;
      const confirmation = this.#confirmations.get(id);
      return confirmation !== undefined && confirmation.round > round ? confirmation.promiseMs : 0;
    };
    // As for a commit, this is the highest number that a majority has reached.
    return Math.min(this.ownMs, committedIndex(votersOf(confState), promiseOf));
  }

  /** How the promise of `peer` differs from this leader's. Undefined if it does not, or is not known to. */
  differenceOf(peer: NodeId): TimingDifference | undefined {
    const { node, clock } = this.#components;
    const differing = this.#differing.get(peer);
    if (differing === undefined || node.role !== "leader" || node.term !== this.#term) {
      return undefined;
    }
    const { promiseMs, sinceMs } = differing;
    return { promiseMs, ownPromiseMs: this.ownMs, forMs: clock.now() - sinceMs };
  }

  #stated(message: Message): Message {
    const { ownMs: promiseMs } = this;
    if (message.kind === "heartbeat-response") {
      return promiseMs > 0 || message.term <= this.#askedTerm ? { promiseMs, ...message } : message;
    }
    if (message.kind !== "heartbeat" || promiseMs === 0) return message;
    this.#followTerm();
    if (message.term === this.#term) this.#sentRound = Math.max(this.#sentRound, message.readRound);
    return { promiseMs, ...message };
  }

  /** An earlier release states nothing. It is trusted to have the same options as this leader. */
  #onAnswer({ from, term, readRound, promiseMs = this.ownMs }: HeartbeatResponse): void {
    if (promiseMs === 0 && this.ownMs === 0 && this.#differing.size === 0) return;
    const { node, clock } = this.#components;
    if (node.role !== "leader" || term !== node.term || !isMember(node.confState, from)) return;
    this.#followTerm();
    if (readRound > (this.#confirmations.get(from)?.round ?? none)) {
      this.#confirmations.set(from, { round: readRound, promiseMs });
    }
    if (promiseMs === this.ownMs) this.#differing.delete(from);
    else if (this.#differing.get(from)?.promiseMs !== promiseMs) {
      this.#differing.set(from, { promiseMs, sinceMs: clock.now() });
    }
  }

  /** Rounds are counted anew in each term. */
  #followTerm(): void {
    const { term } = this.#components.node;
    if (term === this.#term) return;
    this.#term = term;
    this.#sentRound = none;
    this.#confirmations.clear();
    this.#differing.clear();
  }
}
