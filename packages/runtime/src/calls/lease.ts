import { assert, at, type LogIndex, type Term } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { Moment, ReadIndexCache } from "./read-index-cache.ts";

type UsedComponents = ComponentsWith<"network">;

/** The state of a leader when it asked for a read index. Once that is confirmed, a lease can begin there. */
export interface LeaseStart {
  readonly began: Moment;
  readonly term: Term;
  readonly confIndex: LogIndex;
  /** The newest round that had left by then. Only answers to later rounds count. */
  readonly sentRound: number;
}

/** A lease that holds. Both times are in milliseconds of true time. */
export interface HeldLease {
  readonly ageMs: number;
  readonly lengthMs: number;
}

/**
 * The time in which a leader knows that nobody else has been elected (thesis §6.4.1). It begins when the
 * leader asks for a read index, and lasts as long as a majority has promised in its answers to withhold
 * their votes. `leaseMsOf` has the proof.
 *
 * The answers that confirm a read index may promise less than those that come later, so a lease can grow
 * after it has begun. A confirmed read index also proves that the leader has committed in its term (§8).
 */
export class Lease {
  readonly #components: UsedComponents;
  readonly #cache: ReadIndexCache;
  /** The starts whose leases may still grow, oldest first. */
  readonly #growing: LeaseStart[] = [];
  /** The lease that ends last. */
  #best: { readonly start: LeaseStart; readonly lengthMs: number } | undefined;

  constructor(components: UsedComponents, cache: ReadIndexCache) {
    this.#components = components;
    this.#cache = cache;
  }

  /** The start for a read index that is being requested. Undefined unless this node leads. */
  startAt(began: Moment): LeaseStart | undefined {
    const { role, term, confIndex } = this.#components.node;
    if (role !== "leader") return undefined;
    return { began, term, confIndex, sentRound: this.#components.network.promises.sentRound() };
  }

  onConfirmed(start: LeaseStart): void {
    assert(start.term <= this.#components.node.term, "I11: no lease begins in a future term");
    const { ownMs } = this.#components.network.promises;
    const first = this.#growing.findIndex((older) => this.#ageMs(older) < ownMs);
    this.#growing.splice(0, first < 0 ? this.#growing.length : first);
    this.#review(this.#growing.push(start) - 1);
  }

  /** A member has answered a heartbeat of `round`. */
  onAnswer(round: number): void {
    const offset = this.#growing.findLastIndex(({ sentRound }) => sentRound < round);
    if (offset >= 0) this.#review(offset);
  }

  /** The lease of this leader, or undefined if it has none. A handover is not taken into account. */
  held(): HeldLease | undefined {
    if (this.#best === undefined) return undefined;
    const { start, lengthMs } = this.#best;
    const ageMs = this.#ageMs(start);
    return ageMs < lengthMs ? { ageMs, lengthMs } : undefined;
  }

  #review(offset: number): void {
    const { promises } = this.#components.network;
    const start = at(this.#growing, offset);
    const lengthMs = promises.promisedMsAfter(start.sentRound);
    const { ageMs: heldAgeMs = 0, lengthMs: heldMs = 0 } = this.held() ?? {};
    if (lengthMs - this.#ageMs(start) > heldMs - heldAgeMs) this.#best = { start, lengthMs };
    if (lengthMs === promises.ownMs) this.#growing.splice(0, offset + 1);
  }

  /** An upper bound for the age of `start`. It is infinite if no lease may rest on that start any more. */
  #ageMs(start: LeaseStart): number {
    const { role, term, confIndex } = this.#components.node;
    if (role !== "leader" || start.term !== term || start.confIndex !== confIndex) return Infinity;
    return this.#cache.ageMsOf(start.began);
  }
}
