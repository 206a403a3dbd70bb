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
  /** The windows of rate limits. Undefined until the group uses format 4. */
  readonly windows?: WindowStatus | undefined;
  /**
   * How many calls of `rateLimit` with a tolerance this process has made since it opened the store, and
   * how many of those it answered at once. Undefined before the first such call.
   */
  readonly tolerance?: { readonly callCount: number; readonly atOnceCount: number } | undefined;
  /**
   * How many bytes of this member's JavaScript heap the keys take, and at how many it refuses writes.
   * Undefined if the member has no such limit.
   */
  readonly heap?: { readonly bytes: number; readonly bytesMax: number } | undefined;
  /** The number of watches that this member serves. */
  readonly watchCount: number;
  readonly history: HistoryLimits & { readonly count: number; readonly bytes: number };
}

/** What the open windows of rate limits take. */
interface WindowStatus {
  readonly count: number;
  /** Their memory, in bytes. */
  readonly bytes: number;
  /** How many windows the group has dropped before their end, because they took too much memory. */
  readonly droppedCount: number;
}
