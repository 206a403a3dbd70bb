import type { NodeId } from "@quorate/core";

/** What a host knows of the hosts and the groups. */
export interface HostStatus {
  readonly id: NodeId;
  readonly hosts: readonly {
    readonly id: NodeId;
    readonly address: string;
    /** Whether it was heard within an election timeout. */
    readonly isAlive: boolean;
    readonly isDrained: boolean;
    /** How many copies it is to hold. */
    readonly copies: number;
  }[];
  readonly groups: readonly {
    readonly name: string;
    /** The hosts that hold a copy. */
    readonly hosts: readonly NodeId[];
    /** The host that leads, or `none` if this one does not know. */
    readonly leader: NodeId;
    /** The state of the copy here. `unclaimed`: the program has not given its state machine yet. */
    readonly state: "elsewhere" | "unclaimed" | "opening" | "running" | "full" | "failed";
  }[];
}
