import type { NodeId } from "@quorate/core";
import type { Network, Replica, ReplicaOptions } from "@quorate/runtime";
import type { GroupId } from "./ids.ts";
import type { Requests } from "./ports.ts";

type HostGiven = "network" | "clock" | "tickMs";

/** The options of a copy, without those that the links provide. */
export type CopyOptions<Query, Answer> = Omit<ReplicaOptions<Query, Answer>, HostGiven> & {
  /** Called when the copy opens its network: to repair its log, or else at the end of its start. */
  readonly onNetworkOpen?: () => void;
};

/**
 * The one link to each other host, shared by all groups. While a group is idle, the liveness of the links
 * stands in for its heartbeats.
 */
export interface Links extends Requests {
  /**
   * The network of the catalog's group, whose members are the hosts. Opening it opens the links, closing it
   * closes them, and its peers are those that there are links to.
   */
  readonly catalogNetwork: Network;
  /**
   * Like `openReplica`, for a copy of `group` whose id comes from `nodeIdOf`. It gets a network of its own
   * over the links, which keeps all promises of that port. A host has one copy of a group at a time.
   */
  openCopy<Query, Answer>(
    group: GroupId,
    options: CopyOptions<Query, Answer>,
  ): Promise<Replica<Query, Answer>>;
  /** For how long `host` must go on being well before it is offered the leaderships that it has lost. */
  returnWaitMs(host: NodeId): number;
  /** Calls `listener` whenever a link ends, so that the requests to and from that host get no answers. */
  onLinkEnded(listener: (host: NodeId) => void): void;
  /** Calls `listener` whenever `isAlive` changes for a host, until the returned function is called. */
  onLiveness(listener: (host: NodeId) => void): () => void;
}
