import {
  describeConfState,
  type Message,
  type NodeId,
  type Status,
  type Term,
} from "@quorate/core";
import { type Checker, type Disks, Violation } from "../checking/checker.ts";
import { isMajority } from "./majority.ts";

/**
 * I1, Election Safety (§5.2): a node leads, or sends messages as a leader, only with the votes of a majority
 * of the voters in that very term. The votes of the others must have been sent, and its own must be on its
 * disk.
 */
export class ElectedByMajority implements Checker {
  readonly invariant = "I1";
  readonly #disks: Disks;
  /** The voters of each candidate, by term; without the candidates themselves. */
  readonly #votes = new Map<Term, Map<NodeId, Set<NodeId>>>();
  /** The node that became leader in each term. */
  readonly #elected = new Map<Term, NodeId>();

  constructor(disks: Disks) {
    this.#disks = disks;
  }

  sent(message: Message): void {
    const { kind, from, to, term } = message;
    if (kind === "append-entries" || kind === "install-snapshot" || kind === "heartbeat") {
      if (this.#elected.get(term) === from) return;
      throw new Violation("I1", `node ${from} speaks as the leader of term ${term}, unelected`);
    }
    if (kind !== "request-vote-response" || !message.granted) return;
    const candidates = this.#votes.getOrInsertComputed(term, () => new Map());
    const voters = candidates.getOrInsertComputed(to, () => new Set());
    if (from !== to) voters.add(from);
  }

  elected({ id, term, confState }: Status): void {
    const others = this.#votes.get(term)?.get(id) ?? new Set<NodeId>();
    const own = this.#disks.termOf(id) >= term;
    if (isMajority(confState, (voter) => (voter === id ? own : others.has(voter)))) {
      this.#elected.set(term, id);
      return;
    }
    throw new Violation(
      "I1",
      `node ${id} leads term ${term} with the votes of [${[...others].join(" ")}], ` +
        `${own ? "and its own" : "its own not durable"}, of ${describeConfState(confState)}`,
    );
  }
}
