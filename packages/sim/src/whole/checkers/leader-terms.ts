import type { Message, NodeId, Status, Term } from "@quorate/core";
import type { Observer } from "../../checking/checker.ts";

/** Who has led, as the network and the replicas show it. */
export class LeaderTerms implements Observer {
  /** The newest term that each node has led. */
  readonly #terms = new Map<NodeId, Term>();

  sent({ kind, from, term }: Message): void {
    if (kind === "append-entries" || kind === "install-snapshot" || kind === "heartbeat") {
      this.#note(from, term);
    }
  }

  elected({ id, term }: Status): void {
    this.#note(id, term);
  }

  /** The newest term that has had a leader, or 0. */
  get newest(): Term {
    return Math.max(0, ...this.#terms.values());
  }

  /** Whether `node` has led `term`, or a newer one. */
  hasLedSince(term: Term, node: NodeId): boolean {
    return (this.#terms.get(node) ?? -1) >= term;
  }

  #note(node: NodeId, term: Term): void {
    this.#terms.set(node, Math.max(term, this.#terms.get(node) ?? 0));
  }
}
