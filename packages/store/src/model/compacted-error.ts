import { RaftError } from "@quorate/core";
import type { Revision } from "./keys.ts";

/** The error with the code `compacted`: the store no longer has a revision that was asked for. */
export class CompactedError extends RaftError {
  /** The oldest revision that can be read or watched. */
  readonly compactedRevision: Revision;

  constructor(compactedRevision: Revision) {
    super(
      "compacted",
      `the history before revision ${compactedRevision} is gone: ` +
        "read the current keys, and continue from their revision",
    );
    this.compactedRevision = compactedRevision;
  }
}
