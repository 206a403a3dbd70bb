import type {
  ByteString,
  Comparison,
  Operation,
  OperationResult,
  Revision,
  TransactionOperation,
} from "@quorate/store";
import type { Lease } from "../front/lease.ts";
import { jsonOf } from "../locks/json.ts";
import type { Heartbeat, JobState, SeenHeartbeat } from "./records.ts";

/** What one process changes in one job, at one revision. */
export interface JobWrite {
  readonly key: ByteString;
  /**
   * The write has no effect unless the heartbeat under `lease` was created at `createRevision`, or
   * is absent if that is 0. The lease is shared and outlasts a stopped job, so this keeps a delayed
   * write from claiming a slot that nobody would run.
   */
  readonly own?: { readonly lease: Lease; readonly createRevision: Revision } | undefined;
  readonly heartbeat?: Heartbeat | undefined;
  /**
   * If this is set, `state` and `removed` take effect only while the stored state has this
   * revision.
   */
  readonly revision?: Revision | undefined;
  readonly state?: JobState | undefined;
  /** A heartbeat to delete, if it has not changed. */
  readonly removed?: SeenHeartbeat | undefined;
}

/** How much of a write was applied. With `all` and with `heartbeat`, at least one key has changed. */
export type WriteExtent = "all" | "heartbeat" | "nothing";

/** Returns the transaction for `write`, and its approximate size in bytes. */
export function operationOf(write: JobWrite): { operation: Operation; bytes: number } {
  const { key, own, heartbeat, revision, state, removed } = write;
  const [outer, inner] = [transaction(), transaction()];
  const [heartbeatJson, stateJson] = [heartbeat && jsonOf(heartbeat), state && jsonOf(state)];
  outer.success.push(inner);
  if (own !== undefined) {
    const lease = own.lease.id;
    outer.comparisons.push(isAt(key + lease, "createRevision", own.createRevision));
    if (heartbeatJson !== undefined) {
      outer.success.push({ kind: "put", key: key + lease, value: heartbeatJson, lease });
    }
  }
  if (revision !== undefined) inner.comparisons.push(isAt(key, "modRevision", revision));
  if (stateJson !== undefined) inner.success.push({ kind: "put", key, value: stateJson });
  if (removed !== undefined) {
    inner.comparisons.push(isAt(key + removed.lease, "modRevision", removed.modRevision));
    inner.success.push({ kind: "delete", key: key + removed.lease });
  }
  return {
    operation: outer,
    bytes: 4 * key.length + (heartbeatJson?.length ?? 0) + (stateJson?.length ?? 0),
  };
}

/** A move in which a process claims an attempt. */
export interface SentClaim {
  readonly before: JobState;
  readonly after: JobState;
  /** The ids of the attempts that it claims. */
  readonly ids: readonly string[];
}

/**
 * Returns the transaction that takes back `claim`, if the job's state is still exactly what the claim made
 * it. That state names the lease of the process and the time of the claim, so no other write makes it.
 */
export function retractionOf(key: ByteString, { before, after }: SentClaim): Operation {
  const retraction = transaction();
  retraction.comparisons.push({ key, target: "value", is: "=", operand: jsonOf(after) });
  retraction.success.push({ kind: "put", key, value: jsonOf(before) });
  return retraction;
}

/** Returns how much of `write` was applied, given the `result` of its transaction. */
export function extentOf(write: JobWrite, result: OperationResult | undefined): WriteExtent {
  if (result?.kind !== "transaction" || !result.succeeded) return "nothing";
  const [inner] = result.results;
  if (inner?.kind === "transaction" && inner.succeeded) return "all";
  return write.heartbeat === undefined ? "nothing" : "heartbeat";
}

/** Returns an empty transaction for the caller to fill. */
export function transaction(): TransactionOperation & {
  comparisons: Comparison[];
  success: Operation[];
} {
  return { kind: "transaction", comparisons: [], success: [], failure: [] };
}

function isAt(
  key: ByteString,
  target: "createRevision" | "modRevision",
  operand: Revision,
): Comparison {
  return { key, target, is: "=", operand };
}
