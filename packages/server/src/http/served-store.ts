import { type CallOptions, RaftError } from "@quorate/node";
import type { FormatStatus, RawStore, StoreStatus } from "@quorate/store";
import { ApiError, apiErrorOf } from "../api/error.ts";
import type { KvReplica } from "./kv-calls.ts";

/** The store of the replica that a server is for: a `StoreMember`. */
export interface ServedStore extends RawStore {
  status(): StoreStatus;
}

/** The first format that has revisions. */
const formatMin = 2;
/** How long members that have only just met get to agree on a format, in milliseconds. */
const agreementMs = 1_000;

/** Resolves once this node has applied all that the group had committed. */
export async function catchUp(replica: KvReplica, options: CallOptions): Promise<void> {
  await replica.read({ key: new Uint8Array(0) }, options);
}

/**
 * Resolves with `store` if it can do more than put, get and delete. Rejects with `not_implemented` if there
 * is none, and with `unsupported_version` if members hold the group back.
 */
export async function usableStore(
  replica: KvReplica,
  store: ServedStore | undefined,
  options: CallOptions,
): Promise<ServedStore> {
  if (store === undefined) {
    throw new ApiError(
      "not_implemented",
      "this server only puts, gets and deletes single keys: createHttpServer needs the option store",
    );
  }
  const { used, newest, waitsFor } = store.status().format;
  if (used >= formatMin) return store;
  if (newest >= formatMin && waitsFor.every((member) => member.newest === 0)) {
    // Nobody has said no, and a node that has just started may not know yet what the group uses.
    try {
      await catchUp(replica, options);
      const timeoutMs = Math.min(agreementMs, options.timeoutMs ?? agreementMs);
      await store.range({ key: "\0" }, { ...options, timeoutMs, consistency: "local" });
      return store;
    } catch (error) {
      const isHeld = error instanceof RaftError && error.code === "unsupported_version";
      if (!isHeld) throw apiErrorOf(error, "read");
    }
  }
  throw heldBack(replica.id, store.status().format);
}

function heldBack(self: number, { used, newest, waitsFor }: FormatStatus): ApiError {
  const reasons = (newest < formatMin ? [{ id: self, newest }] : waitsFor).map((member) =>
    member.newest === 0
      ? `node ${member.id} is down or of an older version`
      : `node ${member.id} is limited to format ${member.newest}`,
  );
  if (reasons.length === 0) return new ApiError("unavailable", "the group is changing its format");
  return new ApiError(
    "unsupported_version",
    `the group uses format ${used}, which only puts, gets and deletes single keys: ` +
      `${reasons.join(", ")}. Run this version on every member, without a limit on the format`,
  );
}
