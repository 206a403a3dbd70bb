import type { ConfState, LogIndex, NodeId } from "@quorate/core";

/** One member of a group. */
export interface MemberView {
  readonly id: NodeId;
  /**
   * A `voter` votes, and a `learner` only receives the log. An `outgoing` voter votes until the joint
   * configuration is left, and then becomes a learner or is removed.
   */
  readonly role: "voter" | "learner" | "outgoing";
  /** The address at which the other members can reach this member. Empty if unknown. */
  readonly address: string;
  /** The member's priority for becoming leader, from 0 to 1000, where higher is preferred. */
  readonly priority: number;
  /** The 16 bytes that identify the member's log. Undefined until the group has learned them. */
  readonly incarnation: Uint8Array | undefined;
  /** Present if the member is a witness, once the group has learned its `incarnation`. */
  readonly isWitness?: true;
}

/** The current and the removed members of a group. */
export interface MembersView {
  /**
   * The log index that this view reflects. Pass it as `ifIndex` to make a change only to this configuration.
   */
  readonly index: LogIndex;
  readonly confState: ConfState;
  /** The current members, ordered by id. */
  readonly members: readonly MemberView[];
  /** The ids of removed members, ascending. They can never be used again. */
  readonly removed: readonly NodeId[];
}
