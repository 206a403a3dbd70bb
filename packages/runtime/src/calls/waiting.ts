import { assert, none, type Term } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { LazySet } from "../time/lazy-collections.ts";
import type { AppendedProposals } from "./appended.ts";
import type { RequestId } from "./request-table.ts";
import { leaderLoss, passedError, type Proposal } from "./proposal.ts";

/** How long to wait for a leader that has fallen silent, in milliseconds. */
const silenceMsMax = 500;

/**
 * The commands that wait to be *handed over*, which is to be appended to the log or forwarded to the leader.
 * Those of this replica's users form one queue, in the order of their `sequence`: none is handed over while an
 * earlier one waits or may come back, and a command that comes back takes its old place. If a later one has gone
 * ahead nevertheless, the command fails.
 *
 * A leader that is leaving sends back the commands that reach it too late, and one that has failed loses them. So
 * once a command has come back, or the term has changed, the queue *awaits returns*: until all commands are
 * answered, or their leader is silent.
 */
export class WaitingProposals {
  readonly #components: ComponentsWith<"calls">;
  /** The commands that have been handed over. */
  readonly #proposed: AppendedProposals;
  readonly #forwarded: ReadonlyMap<RequestId, Proposal>;
  readonly #proposals = new LazySet<Proposal>();
  /** Whether a command that waits holds up the later ones. */
  #isBlocked = false;
  #awaitsReturns = false;
  #silentSince = -Infinity;
  /** The latest term that this object has seen. */
  #term: Term = none;
  /** The `sequence` of the latest command of the queue that was applied. */
  #appliedSequence = 0;

  constructor(
    components: ComponentsWith<"calls">,
    proposed: AppendedProposals,
    forwarded: ReadonlyMap<RequestId, Proposal>,
  ) {
    this.#components = components;
    this.#proposed = proposed;
    this.#forwarded = forwarded;
  }

  get awaitsReturns(): boolean {
    return this.#awaitsReturns;
  }

  all(): readonly Proposal[] {
    return [...this.#proposals];
  }

  /** Adds `proposal`, unless it waits already. If it `blocks`, later commands wait behind it. */
  add(proposal: Proposal, blocks: boolean): void {
    if (this.#proposals.size === 0) this.#isBlocked = false;
    this.#proposals.add(proposal);
    this.#isBlocked ||= blocks;
  }

  delete(proposal: Proposal): void {
    if (this.#proposals.size > 0) this.#proposals.delete(proposal);
  }

  /** Takes note of a new term, if there is one. */
  followTerm(): void {
    if (this.#components.node.term !== this.#term) this.#onNewTerm();
  }

  /** Whether `proposal` must wait for an earlier command. */
  isBehind({ hasPlace }: Proposal): boolean {
    this.followTerm();
    return hasPlace && (this.#awaitsReturns || (this.#isBlocked && this.#proposals.size > 0));
  }

  /** Starts the wait of `silenceMsMax` anew: the leader has answered, or had nothing to answer until now. */
  restartSilence(): void {
    this.#silentSince = this.#components.clock.now();
  }

  /** `proposal` was refused or lost, and is about to wait again. */
  onReturned(proposal: Proposal): void {
    assert(proposal.place.kind !== "settled", "a command that has settled does not come back");
    proposal.hasComeBack = true;
    this.#awaitsReturns = true;
  }

  /** The first command of `proposal` was applied. Those that follow it in a run cannot have passed any other. */
  onApplied({ hasPlace, sequence }: Proposal): void {
    if (hasPlace && sequence > this.#appliedSequence) this.#appliedSequence = sequence;
  }

  /** Hands over the commands in their order, each unless an earlier one has to go on waiting. */
  retry(): void {
    const { node, calls } = this.#components;
    if (node.term !== this.#term) this.#onNewTerm();
    else if (this.#awaitsReturns) this.#reviewReturns();
    if (node.leader === none || this.#proposals.size === 0) return;
    let aheadSequence = this.#appliedSequence;
    const handedOver = [...this.#proposed.pending(), ...this.#forwarded.values()];
    for (const { hasPlace, sequence } of handedOver) {
      if (hasPlace) aheadSequence = Math.max(aheadSequence, sequence);
    }
    this.#isBlocked = false;
    for (const proposal of [...this.#proposals].sort((a, b) => a.sequence - b.sequence)) {
      if (!this.#proposals.has(proposal)) continue;
      // A command that may have been applied must not fail as "no effect", so it is repeated even out of
      // order.
      const mayFail = proposal.hasPlace && proposal.hasComeBack && !proposal.mayHaveApplied;
      if (this.isBehind(proposal)) this.#isBlocked = true;
      else if (!mayFail || proposal.sequence > aheadSequence) calls.proposals.dispatch(proposal);
      else calls.proposals.settle(proposal, passedError(proposal, node.leader));
    }
  }

  #onNewTerm(): void {
    assert(this.#components.node.term > this.#term, "I6: the term never goes back");
    this.#term = this.#components.node.term;
    this.#components.calls.proposals.splitRuns();
    for (const proposal of this.#proposed.pending()) {
      if (!this.#isRepeatableFromEarlierTerm(proposal)) continue;
      // The log may free the buffer of an entry that the next leader cuts off, so a repeat needs a copy.
      proposal.only.data = new Uint8Array(proposal.command);
      this.restartSilence();
    }
    this.#awaitsReturns = true;
    this.#reviewReturns();
  }

  /** Ends the wait for returns, unless an answer is still to be expected. */
  #reviewReturns(): void {
    const { node, clock, calls } = this.#components;
    for (const proposal of this.#forwarded.values()) {
      const { place, ownResult } = proposal;
      // This replica has applied the command itself, so it need not wait for the former leader's answer.
      if (ownResult === undefined || place.kind !== "forwarded") continue;
      if (place.term < this.#term) calls.proposals.settle(proposal, ownResult);
    }
    const inLog = this.#proposed.pending().filter((one) => this.#isRepeatableFromEarlierTerm(one));
    const pending = [...inLog, ...this.#forwarded.values()];
    const isSilent = clock.now() - this.#silentSince >= silenceMsMax;
    if (!isSilent && pending.some(({ hasPlace }) => hasPlace)) return;
    for (const proposal of pending) {
      const { place } = proposal;
      if ("term" in place && this.#isRepeatableFromEarlierTerm(proposal)) {
        calls.proposals.lose(proposal, leaderLoss(place, node.leader));
      }
    }
    this.#proposed.prune();
    this.#awaitsReturns = false;
  }

  #isRepeatableFromEarlierTerm({ isRepeatable, place }: Proposal): boolean {
    return isRepeatable && "term" in place && place.term < this.#term;
  }
}
