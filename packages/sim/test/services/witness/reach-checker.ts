import {
  type ConfState,
  describeConfState,
  type LogIndex,
  type NodeId,
  none,
  type Status,
  type Term,
} from "@quorate/core";
import { Violation } from "../../../src/checking/checker.ts";
import { isQuorum } from "../../../src/whole/checkers/group-shadow.ts";

/**
 * I10 for a group with witnesses: in every majority, a voter with state has all committed entries, or a
 * witness has them from where the log of such a voter ends. So no loss that leaves a majority loses a write.
 */
export class ReachChecker {
  readonly #isWitness: (id: NodeId) => boolean;
  #commitIndex: LogIndex = none;
  /** Up to which index each node is known to have had the committed entries durably. */
  readonly #held = new Map<NodeId, LogIndex>();
  /** The term in which the log of each node last ended, and how much of that log was durable. */
  readonly #logs = new Map<NodeId, { readonly term: Term; readonly persistedIndex: LogIndex }>();
  /** The first entry that each witness can still send. */
  readonly #firstIndexes = new Map<NodeId, LogIndex>();

  constructor(isWitness: (id: NodeId) => boolean) {
    this.#isWitness = isWitness;
  }

  /** Takes note of a status. Returns whether it has changed anything for the worse. */
  see(status: Status): boolean {
    const { id, role, commitIndex, persistedIndex, firstIndex, progress, confState } = status;
    const hasDropped = this.#isWitness(id) && firstIndex > (this.#firstIndexes.get(id) ?? none);
    this.#firstIndexes.set(id, firstIndex);
    this.#logs.set(id, { term: status.last.term, persistedIndex });
    // Logs that end in one term agree as far as both reach. That shows who holds an entry even if its leader
    // has crashed in the moment of the commit, before its status was seen.
    for (const [node, log] of this.#logs) {
      if (log.term === status.last.term) {
        this.#hold(node, Math.min(commitIndex, log.persistedIndex));
      }
    }
    if (role !== "leader") return hasDropped;
    for (const peer of progress) this.#hold(peer.id, Math.min(commitIndex, peer.matchIndex));
    if (commitIndex <= this.#commitIndex) return hasDropped;
    // A new leader has yet to learn who holds what its predecessor has committed.
    const holders = [...this.#held].flatMap(([node, index]) => (index < commitIndex ? [] : node));
    if (!isQuorum(confState, new Set(holders))) return hasDropped;
    this.#commitIndex = commitIndex;
    return true;
  }

  /** Throws a `Violation` if some majority of `confState` could not restore the state without the others. */
  check(confState: ConfState): void {
    const voters = [...new Set([...confState.voters, ...confState.votersOutgoing])];
    const lacking = voters.filter((id) => this.#heldBy(id) < this.#commitIndex);
    // Each half of a configuration has at most one witness.
    const complete = voters.filter((id) => this.#isWitness(id) && !lacking.includes(id));
    for (const witnesses of [...complete.map((id) => [id]), complete]) {
      const stuck = lacking.filter(
        (id) => this.#isWitness(id) || !witnesses.some((witness) => this.#canFeed(witness, id)),
      );
      const majority = [...stuck, ...witnesses];
      if (!isQuorum(confState, new Set(majority))) continue;
      const logs = majority.map((id) => {
        const from = this.#isWitness(id) ? ` from ${this.#firstIndexes.get(id) ?? none}` : "";
        return `node ${id} has entries${from} up to ${this.#heldBy(id)}`;
      });
      const what = `entry ${this.#commitIndex} is committed, and cannot reach a voter with state`;
      const where = `a majority of ${describeConfState(confState)}`;
      throw new Violation("I10", `${what} in ${where}: ${logs.join(", ")}`);
    }
  }

  #canFeed(witness: NodeId, member: NodeId): boolean {
    return (this.#firstIndexes.get(witness) ?? none) <= this.#heldBy(member) + 1;
  }

  #hold(id: NodeId, index: LogIndex): void {
    if (index > this.#heldBy(id)) this.#held.set(id, index);
  }

  #heldBy(id: NodeId): LogIndex {
    return this.#held.get(id) ?? none;
  }
}
