import type { NodeId } from "@quorate/core";

/** What an order to continue a waiting group would do, as one instance sees it. */
export interface ContinuationPlan {
  /**
   * - `none`: there is nothing to order, since the group serves or is about to.
   * - `impossible`: an order would not help.
   * - `resume`: the group has its majority, and would serve again without its backup target.
   * - `continue`: a new group would begin from the newest log or backup.
   */
  readonly action: "none" | "impossible" | "resume" | "continue";
  /** Whole sentences that say what would happen, or why nothing would. */
  readonly summary: string;
  /** The voters that do not answer. An address is empty if it is not known. */
  readonly missing: readonly { readonly id: NodeId; readonly address: string }[];
  /** What may be lost or go wrong, in a whole sentence each. */
  readonly risks: readonly string[];
}
