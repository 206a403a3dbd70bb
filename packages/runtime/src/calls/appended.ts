import { assert, at, lastOf, type LogIndex, sliceOf } from "@quorate/core";
import type { Proposal } from "./proposal.ts";

/**
 * The proposals that this replica has put into its log, in the order of the log. One whose callers have
 * given up stays until its entries are applied or replaced, so there are no more than the log has entries.
 */
export class AppendedProposals {
  #proposals: Proposal[] = [];
  /** How many of them have been taken, counted from the first. */
  #takenCount = 0;

  push(proposal: Proposal): void {
    const last = this.#takenCount < this.#proposals.length ? lastOf(this.#proposals) : undefined;
    assert(
      last === undefined || last.endIndex <= proposal.index,
      "commands are kept in the order of the log",
    );
    this.#proposals.push(proposal);
  }

  /** Returns those that have not settled. */
  pending(): readonly Proposal[] {
    return this.#proposals.slice(this.#takenCount).filter(({ place }) => place.kind === "proposed");
  }

  /** Removes those that are no longer in the state `proposed`, so that they can be added again. */
  prune(): void {
    this.#proposals = [...this.pending()];
    this.#takenCount = 0;
  }

  /** Puts the proposals that `split` returns for each pending run right after it. */
  splitRuns(split: (run: Proposal) => readonly Proposal[]): void {
    const all = this.#proposals.slice(this.#takenCount);
    this.#proposals = all.flatMap((one) => (one.commands.length > 1 ? [one, ...split(one)] : one));
    this.#takenCount = 0;
  }

  /** Removes and returns those that begin up to `index`. One that goes on beyond it is returned, but stays. */
  takeUpTo(index: LogIndex): readonly Proposal[] {
    const all = this.#proposals;
    const from = this.#takenCount;
    assert(from <= all.length, "no more commands are taken than there are");
    let end = from;
    while (end < all.length && (all[end]?.index ?? index) <= index) end++;
    if (end === from) return none;
    const doneCount = at(all, end - 1).endIndex > index + 1 ? end - 1 : end;
    // Cutting only once half of the array is gone keeps the cost per command constant.
    const isCut = 2 * doneCount >= all.length;
    if (isCut) this.#proposals = sliceOf(all, doneCount);
    this.#takenCount = isCut ? 0 : doneCount;
    return from === 0 && doneCount === all.length ? all : sliceOf(all, from, end);
  }

  /** Removes and returns those from `index` on. */
  takeFrom(index: LogIndex): readonly Proposal[] {
    const before = this.#proposals.findLastIndex((proposal) => proposal.index < index);
    return this.#proposals.splice(Math.max(before + 1, this.#takenCount));
  }
}

const none: readonly Proposal[] = [];
