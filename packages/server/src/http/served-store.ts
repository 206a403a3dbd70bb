import { ApiError } from "@quorate/client";
import type { RawStore, StoreMember } from "@quorate/store";
import type { KvReplica } from "./kv-calls.ts";

/** The part of a `StoreMember` that an HTTP server uses. */
export interface ServedStore
  extends
    RawStore,
    Pick<StoreMember, "status" | "as" | "admin" | "readAdmin" | "administer" | "onAdmin"> {}

/**
 * `store`, for more than a plain put, get or delete. Throws `not_implemented` if there is none, and
 * `unsupported_version` if members hold the group in format 1. For one that is only silent, the call waits:
 * a node that has just started may not know yet what the group uses.
 */
export function usableStore(replica: KvReplica, store: ServedStore | undefined): ServedStore {
  if (store === undefined) {
    throw new ApiError(
      "not_implemented",
      "this server only puts, gets and deletes single keys: createHttpServer needs the option store",
    );
  }
  const { used, newest, waitsFor } = store.status().format;
  if (used > 1) return store;
  const old = [{ id: replica.id, newest }, ...waitsFor].filter((member) => member.newest === 1);
  if (old.length === 0) return store;
  throw new ApiError(
    "unsupported_version",
    "the group still uses format 1, which only puts, gets and deletes single keys: upgrade " +
      `${old.map(({ id }) => `node ${id}`).join(" and ")}, or lift the limit on the format there`,
  );
}
