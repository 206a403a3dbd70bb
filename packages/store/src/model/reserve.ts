import type { ByteString } from "./bytes.ts";
import type { LeaseId } from "./keys.ts";
import type { Operation } from "./operations.ts";

// Locks, leaders and jobs have a reserve of memory, so that they go on when other keys have filled the store.
// Their keys and leases are known by how they begin.

const keyPrefix = "_quorate/";
/** The first key after those with the prefix. Two comparisons take half as long as `startsWith`. */
const keysEnd = "_quorate0";
const leasePrefix = "7e5e";

/** All keys of locks, leaders, presence, jobs and rate limits. */
export const reservedRange: { readonly key: ByteString; readonly end: ByteString } = {
  key: keyPrefix,
  end: keysEnd,
};

/** Whether `key` is one of a lock, a leader, a presence or a job. */
export function isReservedKey(key: ByteString): boolean {
  return key.charCodeAt(0) === 0x5f && key >= keyPrefix && key < keysEnd;
}

/** Whether `id` was made by `reservedLeaseId`. */
export function isReservedLease(id: LeaseId): boolean {
  return id.startsWith(leasePrefix);
}

/** Turns an id that was drawn into one for a lease of locks, leaders or jobs. */
export function reservedLeaseId(drawn: LeaseId): LeaseId {
  return leasePrefix + drawn.slice(leasePrefix.length);
}

/** Whether `operation` puts and deletes no other keys than reserved ones. */
export function isReservedOperation(operation: Operation): boolean {
  if (operation.kind === "range") return true;
  if (operation.kind !== "transaction") return isReservedKey(operation.key);
  return (
    operation.success.every(isReservedOperation) && operation.failure.every(isReservedOperation)
  );
}
