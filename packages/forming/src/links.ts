import type { ConfState, NodeId } from "@quorate/core";
import type { Clock, ReplicaStatus } from "@quorate/runtime";

type Linked = Pick<ReplicaStatus, "peers" | "links" | "format">;

/** Learners do not connect to one another. This keeps a status from showing that as lost connections. */
export class Links {
  readonly #clock: Clock;
  readonly #self: NodeId;
  #unwanted: readonly NodeId[] = [];
  /** For voters and learners that were among those: when that ended. */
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

  /** The peers that this node should be connected to. None has been missing for longer than that. */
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
