import type { NodeId } from "@quorate/core";

/** What a host knows about the hosts and the groups, without asking any other host. */
export interface HostStatus {
  readonly id: NodeId;
  /** All hosts of the cluster, ordered by id. */
  readonly hosts: readonly {
    readonly id: NodeId;
    readonly address: string;
    /** Whether the reporting host has heard from this host within an election timeout. */
    readonly isAlive: boolean;
    readonly isDrained: boolean;
    /** How many copies this host holds, or is receiving. */
    readonly copies: number;
    /** How many groups this host leads, among the groups of which the reporting host has a copy. */
    readonly leaders: number;
    /** How many copies are moving to this host, or away from it. */
    readonly moves: number;
  }[];
  /**
   * All groups, in the order of their creation. Each shard is a group, with a name such as
   * `carts/7`.
   */
  readonly groups: readonly {
    /**
     * The id of the group, which is never used again. The directories of its copies are named
     * `group-ID-COPY`.
     */
    readonly id: number;
    readonly name: string;
    /** The hosts that hold a copy, or are getting one. */
    readonly hosts: readonly NodeId[];
    /**
     * The host that leads the group. It is `none` if the reporting host does not know, for example
     * because it has no copy.
     */
    readonly leader: NodeId;
    /** Whether a copy is being added, or taken away. */
    readonly isMoving: boolean;
    /**
     * The state of the group's copy on the reporting host. `elsewhere` means that this host has no
     * copy, and `unclaimed` that the program has not provided the state machine yet.
     */
    readonly state: "elsewhere" | "unclaimed" | "opening" | "running" | "full" | "failed";
  }[];
}
