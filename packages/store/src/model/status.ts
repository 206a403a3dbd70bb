import type { NodeId } from "@quorate/core";
import type { Revision } from "./keys.ts";
import type { HistoryLimits } from "./limits.ts";

/** Which format a group uses, as one of its members sees it. */
export interface FormatStatus {
  readonly used: number;
  /** The newest that this member agrees to. */
  readonly newest: number;
  /** The members that keep the group from using it, each with its own newest; 0 if it does not answer. */
  readonly waitsFor: readonly { readonly id: NodeId; readonly newest: number }[];
}

/** What a member reports about its store. Revisions are 0 while the group uses format 1. */
export interface StoreStatus {
  readonly format: FormatStatus;
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  /** The revision at which the store went on after its last restore or recovery, if it had one. */
  readonly restoredRevision?: Revision | undefined;
  readonly keyCount: number;
  readonly leaseCount: number;
  /** The watches on this member. */
  readonly watchCount: number;
  readonly history: HistoryLimits & { readonly count: number; readonly bytes: number };
}
