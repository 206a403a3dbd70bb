import type { ConfState, NodeId } from "@quorate/core";
import type { Clock, ReplicaStatus } from "@quorate/runtime";

type Linked = Pick<ReplicaStatus, "peers" | "links" | "format">;

/** Corrects a status for the fact that learners do not connect to one another, which is not a fault. */
export class Links {
  readonly #clock: Clock;
  readonly #self: NodeId;
  #unwanted: readonly NodeId[] = [];
  /** For each member to which no connection was needed for a while, the time at which that ended. */
  readonly #wantedAt = new Map<NodeId, number>();

  constructor(clock: Clock, self: NodeId) {
    this.#clock = clock;
    this.#self = self;
  }

  onMembers({ voters, learners }: ConfState): void {
    for (const id of this.#unwanted) this.#wantedAt.set(id, this.#clock.now());
    for (const id of this.#wantedAt.keys()) {
      if (!voters.includes(id) && !learners.includes(id)) this.#wantedAt.delete(id);
    }
    this.#unwanted = learners.includes(this.#self) ? learners : [];
  }

  /**
   * Reduces `status` to the peers that this node should be connected to. A peer counts as disconnected only
   * since the connection has been needed.
   */
  of(status: Linked & Pick<ReplicaStatus, "confState">): Linked {
    const { confState, peers, links, format } = status;
    const { learners } = confState;
    const isWanted = ({ id }: { readonly id: NodeId }): boolean =>
      !learners.includes(this.#self) || !learners.includes(id);
    const now = this.#clock.now();
    return {
      format: format && { ...format, waitsFor: format.waitsFor.filter(isWanted) },
      links: links.filter(isWanted),
      peers: peers.filter(isWanted).map((peer) => {
        const wantedMs = now - (this.#wantedAt.get(peer.id) ?? Number.NEGATIVE_INFINITY);
        return peer.connected ? peer : { ...peer, forMs: Math.min(peer.forMs, wantedMs) };
      }),
    };
  }
}
