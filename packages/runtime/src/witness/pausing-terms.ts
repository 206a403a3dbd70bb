import type { EntryId, LogIndex, Term } from "@quorate/core";

/**
 * How many terms are remembered. Only the term of the last applied entry matters, which is rarely more than a few
 * leaders ago. The exact value is empirical.
 */
const termCountMax = 64;

/**
 * Remembers which leaders have announced that they *pause* for a change of the voters: they stop appending commands,
 * and propose the change only once enough of the new voters have their whole log. Leaders of 0.8.0 and 0.9.0 do not.
 * A later leader needs to know this before it lets a witness skip entries (`GroupView.maySkip`), since a change that
 * its own log lacks may still be committed.
 *
 * The terms are kept in memory only. That is safe, because a forgotten term only makes a leader more cautious.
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
