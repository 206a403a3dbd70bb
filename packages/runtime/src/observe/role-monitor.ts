import { type NodeId, none, type RoleKind, type Term } from "@quorate/core";
import type { ReplicaEvent } from "../api/replica-event.ts";
import type { LeadershipEnd } from "../api/status.ts";
import type { CoreView } from "../api/core.ts";

/** What the subscribers of a replica are told if it fails or closes while it leads `term`. */
export function lastEventsOfLeader(term: Term): readonly ReplicaEvent[] {
  return [
    { kind: "role-changed", term, role: "follower", reason: "shutting-down" },
    { kind: "leader-changed", term, leader: none },
  ];
}

/** Detects changes of a node's role, and of its leader, since the last check. */
export class RoleMonitor {
  /** What was detected since the start: elections started and won by this node, and leaders found. */
  readonly counts = { started: 0, won: 0, leaderChanges: 0 };
  readonly #node: CoreView;
  #term: Term;
  #leader: NodeId;
  #role: RoleKind;
  /** The latest term for which it is known whether this node was a candidate in it. */
  #countedTerm: Term;

  constructor(node: CoreView) {
    this.#node = node;
    this.#term = node.term;
    this.#leader = node.leader;
    this.#role = node.role;
    this.#countedTerm = node.term;
  }

  /** The event to report if the role has changed. `onEnded` is asked why this node no longer leads. */
  roleChange(onEnded: () => LeadershipEnd | undefined): ReplicaEvent | undefined {
    const { term, role } = this.#node;
    this.#countElection();
    if (role === this.#role) return undefined;
    if (role === "leader") this.counts.won++;
    const reason = this.#role === "leader" ? onEnded() : undefined;
    this.#role = role;
    return { kind: "role-changed", term, role, reason };
  }

  /** The event to report if the leader has changed, or is the same one in another term. */
  leaderChange(): ReplicaEvent | undefined {
    const { term, leader } = this.#node;
    if (leader === this.#leader && (leader === none || term === this.#term)) return undefined;
    this.#term = term;
    this.#leader = leader;
    if (leader !== none) this.counts.leaderChanges++;
    return { kind: "leader-changed", term, leader };
  }

  /** The events to report when the replica has ended, whose core stays as it was. */
  endings(): readonly ReplicaEvent[] {
    if (this.#role !== "leader") return [];
    this.#role = "follower";
    return lastEventsOfLeader(this.#node.term);
  }

  /** A candidate votes for itself, in a new term. It may have won or lost before this check. */
  #countElection(): void {
    const { term, id } = this.#node;
    if (term === this.#countedTerm) return;
    this.#countedTerm = term;
    if (this.#node.status().vote === id) this.counts.started++;
  }
}
