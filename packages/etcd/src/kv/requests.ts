import {
  type DeleteOperation,
  keyBytesMax,
  type Operation,
  type PutOperation,
} from "@quorate/store";
import { fromWire, leaseFromWire, rangeFromWire } from "../api/bytes.ts";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortOrderSchema as SortOrderSchema,
} from "../proto/rpc_pb.ts";
import { beyond, bounded, clipped } from "./bounds.ts";

// Each function throws what etcd says before it looks at the store.

/** In the order of the protocol's numbers. */
const sortTargets = ["key", "version", "createRevision", "modRevision", "value"] as const;

/** A read as the store takes it. */
export function rangeOf(request: RangeRequest): Operation & { readonly kind: "range" } {
  if (request.key.length === 0) throw etcdError("keyNotProvided");
  const sortBy = sortTargets[request.sortTarget];
  if (sortBy === undefined || !(request.sortOrder in SortOrderSchema.value)) {
    throw etcdError("invalidSortOption");
  }
  const { key, end } = clipped(rangeFromWire(request.key, request.rangeEnd));
  const isAllTooNew = request.maxModRevision < 0n || request.maxCreateRevision < 0n;
  return {
    kind: "range",
    key,
    end,
    revision: bounded(request.revision),
    limit: bounded(request.limit),
    sortBy,
    descending: request.sortOrder === SortOrder.DESCEND,
    keysOnly: request.keysOnly,
    count: request.countOnly ? "only" : "also",
    modRevisionMin: isAllTooNew ? beyond : bounded(request.minModRevision),
    modRevisionMax: bounded(request.maxModRevision),
    createRevisionMin: bounded(request.minCreateRevision),
    createRevisionMax: bounded(request.maxCreateRevision),
  };
}

/** A put as the store takes it. */
export function putOf(request: PutRequest): PutOperation {
  const { key, value, lease, ignoreValue, ignoreLease } = request;
  if (key.length === 0) throw etcdError("keyNotProvided");
  if (ignoreValue && value.length > 0) throw etcdError("valueProvided");
  if (ignoreLease && lease !== 0n) throw etcdError("leaseProvided");
  checkKeyLength(key.length);
  return {
    kind: "put",
    key: fromWire(key),
    value,
    lease: leaseFromWire(lease),
    keepValue: ignoreValue,
    keepLease: ignoreLease,
    previous: request.prevKv,
  };
}

/** A delete as the store takes it. */
export function deleteOf(request: DeleteRangeRequest): DeleteOperation {
  if (request.key.length === 0) throw etcdError("keyNotProvided");
  const { key, end } = clipped(rangeFromWire(request.key, request.rangeEnd));
  return { kind: "delete", key, end, previous: request.prevKv };
}

/** Throws unless the store can hold a key of so many bytes. */
export function checkKeyLength(length: number): void {
  if (length === 0) throw etcdError("keyNotProvided");
  if (length <= keyBytesMax) return;
  const message = `etcdserver: key is too long: it has ${length} bytes, of at most ${keyBytesMax}`;
  throw new EtcdError(Code.invalidArgument, message);
}
