import type { Message, NodeId, Status, Term } from "@quorate/core";
import { type Checker, Violation } from "../checking/checker.ts";

/** I1, Election Safety (§5.2): at most one leader per term, over the whole run. */
export class ElectionSafety implements Checker {
  readonly invariant = "I1";
  readonly #leaders = new Map<Term, NodeId>();

  elected({ id, term }: Status): void {
    this.#lead(id, term);
  }

  /** A node that sends messages as a leader counts as one. */
  sent({ kind, from, term }: Message): void {
    const leads = kind === "append-entries" || kind === "install-snapshot" || kind === "heartbeat";
    if (leads) this.#lead(from, term);
  }

  #lead(node: NodeId, term: Term): void {
    const leader = this.#leaders.get(term);
    if (leader === undefined) this.#leaders.set(term, node);
    else if (leader !== node) {
      throw new Violation("I1", `nodes ${leader} and ${node} both lead term ${term}`);
    }
  }
}
