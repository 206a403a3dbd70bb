import type { EntryId, LogIndex, Term } from "@quorate/core";

/** Only the term of the last applied entry matters, which is rarely more than a few leaders ago. */
const termCountMax = 64;

/**
 * The terms whose leaders have said that they pause commands for a change of the voters, which those of 0.8.0 and
 * 0.9.0 do not. They are kept in memory only: a term that is forgotten makes a leader more cautious.
 */
export class PausingTerms {
  /** For each term, the index after which all of its changes have paused. */
  readonly #indexes = new Map<Term, LogIndex>();

  /** The leader of `term` pauses for every change that it appends after `index`. */
  add({ term, index }: EntryId): void {
    this.#indexes.set(term, index);
    if (this.#indexes.size > termCountMax) this.#indexes.delete(Math.min(...this.#indexes.keys()));
  }

  /** Whether every change that follows `entry` in its term has waited for the whole log, and so for that entry. */
  covers({ term, index }: EntryId): boolean {
    return index >= (this.#indexes.get(term) ?? Infinity);
  }
}
