import type { NodeId } from "@quorate/core";

/** What a host knows of the hosts and the groups, without asking any other. */
export interface HostStatus {
  readonly id: NodeId;
  /** Ordered by id. */
  readonly hosts: readonly {
    readonly id: NodeId;
    readonly address: string;
    /** Whether it was heard within an election timeout. */
    readonly isAlive: boolean;
    readonly isDrained: boolean;
    /** How many copies it holds, or is getting. */
    readonly copies: number;
    /** How many groups it leads, of those that have a copy here. */
    readonly leaders: number;
    /** How many copies are on their way to it, or away from it. */
    readonly moves: number;
  }[];
  /** In the order of their creation. Each shard is one, named like `carts/7`. */
  readonly groups: readonly {
    /** Never used again. The directories of its copies are named `group-ID-COPY`. */
    readonly id: number;
    readonly name: string;
    /** The hosts that hold a copy, or are getting one. */
    readonly hosts: readonly NodeId[];
    /** The host that leads, or `none` if this one does not know, as without a copy of its own. */
    readonly leader: NodeId;
    /** Whether a copy is being added, or taken away. */
    readonly isMoving: boolean;
    /** The state of the copy here. `unclaimed`: the program has not given its state machine yet. */
    readonly state: "elsewhere" | "unclaimed" | "opening" | "running" | "full" | "failed";
  }[];
}
