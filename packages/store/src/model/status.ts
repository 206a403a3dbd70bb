import type { FormatStatus } from "@quorate/runtime";
import type { Revision } from "./keys.ts";
import type { HistoryLimits } from "./limits.ts";

/** What a member reports about its store. Revisions are 0 while the group uses format 1. */
export interface StoreStatus {
  readonly format: FormatStatus;
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  /**
   * The revision at which the store continued after its last restore or recovery, if it had one.
   */
  readonly restoredRevision?: Revision | undefined;
  readonly keyCount: number;
  readonly leaseCount: number;
  /** The number of watches that this member serves. */
  readonly watchCount: number;
  readonly history: HistoryLimits & { readonly count: number; readonly bytes: number };
}
