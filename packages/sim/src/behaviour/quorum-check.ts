import type { Message, NodeId, RaftOptions, Status } from "@quorate/core";
import { type Observer, Violation } from "../checking/checker.ts";
import { isMajority } from "../checkers/majority.ts";

/**
 * Checks that a leader with `checkQuorum` continues only if it has heard from a majority since its previous
 * check (thesis §6.2). Safety does not depend on it, but nodes that hear from an isolated leader stay loyal
 * to it.
 */
export class QuorumCheck implements Observer {
  readonly #checks: boolean;
  /** The nodes that each leader has heard from since its previous check. */
  readonly #heard = new Map<NodeId, Set<NodeId>>();

  constructor({ checkQuorum = true }: RaftOptions) {
    this.#checks = checkQuorum;
  }

  elected({ id }: Status): void {
    this.#heard.set(id, new Set([id]));
  }

  received(_: Status, { id }: Status, { kind, from }: Message): void {
    // A request for a read index does not show that its sender still hears the leader.
    if (kind !== "read-index") this.#heard.get(id)?.add(from);
  }

  stepped(before: Status, after: Status): void {
    if (!this.#checks || before.role !== "leader" || after.role !== "leader") return;
    if (before.confState !== after.confState) this.#welcome(before, after);
    const hasCounted = after.electionElapsedTicks < before.electionElapsedTicks;
    if (!hasCounted || before.term !== after.term) return;
    const heard = this.#heard.get(after.id) ?? new Set();
    if (!isMajority(after.confState, (id) => heard.has(id))) {
      const whom = [...heard].join(" ");
      throw new Violation("contract", `node ${after.id} leads on, and heard from [${whom}] alone`);
    }
    this.#heard.set(after.id, new Set([after.id]));
  }

  /** New members have had no chance to answer yet, so they count as heard from. */
  #welcome(before: Status, after: Status): void {
    const known = new Set(before.progress.map(({ id }) => id));
    for (const { id } of after.progress) if (!known.has(id)) this.#heard.get(after.id)?.add(id);
  }
}
