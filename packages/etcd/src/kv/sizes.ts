import { type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import type { Operation } from "@quorate/store";
import { etcdError } from "../api/errors.ts";

/** More than an operation or a comparison takes besides its keys and values. */
const partBytesMax = 128;
/** What etcd wraps around a request for its log, and counts towards the limit. */
const envelopeBytes = 17;
/** What a put counts towards the quota, besides its key and value. */
const putBytes = 256;

/**
 * Throws if a request that writes is larger than `bytesMax`. Its keys and values have `bytes`, in
 * `partCount` operations and comparisons. Only one that comes close is measured.
 */
export function checkSize<Schema extends DescMessage>(
  schema: Schema,
  request: MessageShape<Schema>,
  { bytes, partCount }: { readonly bytes: number; readonly partCount: number },
  bytesMax: number,
): void {
  if (bytes + partCount * partBytesMax <= bytesMax) return;
  if (toBinary(schema, request).length + envelopeBytes > bytesMax) {
    throw etcdError("requestTooLarge");
  }
}

/** The most that `operation` can add to the store, as the quota counts; 0 if it has no put. */
export function costOf(operation: Operation): number {
  if (operation.kind === "put") return putBytes + operation.key.length + operation.value.length;
  if (operation.kind !== "transaction") return 0;
  const sum = (branch: readonly Operation[]): number =>
    branch.reduce((total, inner) => total + costOf(inner), 0);
  return Math.max(sum(operation.success), sum(operation.failure));
}
