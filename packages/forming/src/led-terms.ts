import type { RaftError, Term } from "@quorate/core";
import { checkTerm, type CompanionHost, innerOf, notLeaderOf } from "@quorate/runtime";

/** An instance remembers this many terms. Work from before so many leaderships has long ended. */
const termCountMax = 1024;

/**
 * The terms that an instance has led. It may move to another group, and lead a term there that has the number
 * of one of those. A command with `ifTerm` might then come from either leadership, and is refused.
 */
export class LedTerms {
  #earlier: readonly Term[] = [];
  /** The terms of the present replica. */
  #present: readonly Term[] = [];

  onLed(term: Term): void {
    this.#present = [...this.#present, term].slice(-termCountMax);
  }

  /** Another replica has taken the place of the present one. */
  onReplaced(): void {
    this.#earlier = [...this.#earlier, ...this.#present].slice(-termCountMax);
    this.#present = [];
  }

  /** Returns why the replica of `link` must not be given a command with `ifTerm`. */
  check(
    link: Pick<CompanionHost<never, unknown>, "node" | "replica">,
    isRejoining: boolean,
    ifTerm: Term,
  ): RaftError | undefined {
    const { node } = link;
    const isRepeated = node.term === ifTerm && this.#earlier.includes(ifTerm);
    // The work of this leadership could never succeed. An election gives the next one a number of its own.
    if (isRepeated) innerOf(link.replica).stepDown?.();
    return isRepeated || isRejoining ? notLeaderOf(node, ifTerm) : checkTerm(node, ifTerm);
  }
}
