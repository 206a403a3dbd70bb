import { RaftError, recognizeCopies } from "@quorate/core";
import type { Revision } from "./keys.ts";

/**
 * The error with the code `compacted`: the store no longer has a revision that was asked for, or a watch has no
 * memory for a very large one.
 */
export class CompactedError extends RaftError {
  static {
    recognizeCopies(this, "CompactedError");
  }

  /** The oldest revision that can be read or watched, or the one after that for which memory was short. */
  readonly compactedRevision: Revision;
  /**
   * Whether the store was restored, recovered or replaced since the revision that was asked for. If
   * so, writes may have been undone.
   */
  readonly wasRestored: boolean;

  constructor(compactedRevision: Revision, wasRestored = false, reason?: string) {
    const why = wasRestored
      ? "the store was restored, recovered or replaced by another group, and its last writes may be lost"
      : `the history before revision ${compactedRevision} is gone`;
    super("compacted", reason ?? `${why}: read the current keys, and continue from their revision`);
    this.compactedRevision = compactedRevision;
    this.wasRestored = wasRestored;
  }
}
