import { RaftError } from "@quorate/core";
import { CompactedError } from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { raftErrorOf } from "../api/raft-error.ts";

/** Like `raftErrorOf`, with the error that only a store has. */
export function storeErrorOf(cause: unknown): unknown {
  if (!(cause instanceof ApiError) || cause.compactedRevision === undefined) {
    return raftErrorOf(cause);
  }
  return new CompactedError(cause.compactedRevision, cause.wasRestored, cause.message);
}

/** The error of a call to a store that is closed. */
export function closedError(): RaftError {
  return new RaftError("closed", "the store is closed");
}
