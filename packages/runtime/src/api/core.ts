import type { RaftNode } from "@quorate/core";

/** What any component of a replica may read of the core. None of it changes the core. */
export type CoreView = Pick<
  RaftNode,
  | "id"
  | "term"
  | "role"
  | "leader"
  | "commitIndex"
  | "appliedIndex"
  | "firstIndex"
  | "lastIndex"
  | "evictedIndex"
  | "replicatedIndex"
  | "confState"
  | "confIndex"
  | "snapshot"
  | "snapshotPoint"
  | "status"
  | "entries"
  | "isProbing"
  | "commitNotices"
>;

/**
 * The inputs that each module may give to the core. Only the loop gives it ticks, takes its Readys, and reports
 * what is persisted and applied.
 */
interface Inputs {
  readonly network: "reportUnreachable";
  /** The only message that this module passes to `step` is that of a snapshot which it has stored. */
  readonly snapshots: "compact" | "reportSnapshot" | "step";
  readonly disk: "evict";
  readonly calls: "propose" | "readIndexInTerm";
  readonly members: "proposeChange";
  readonly witness: "campaign" | "stepDown";
  readonly leadership:
    | "campaign"
    | "forgetLeader"
    | "transferLeadership"
    | "abandonTransfer"
    | "stepDown";
}

/** The core as `Module` gets it, so that the compiler refuses any other input. */
export type CoreOf<Module extends keyof Inputs> = CoreView & Pick<RaftNode, Inputs[Module]>;
