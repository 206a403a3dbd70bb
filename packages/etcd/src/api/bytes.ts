import {
  type Bytes,
  type ByteString,
  endOfKeys,
  type KeyRange,
  type KeyValue,
  type LeaseId,
  noLease,
} from "@quorate/store";
import type { KeyValue as WireKeyValue } from "../proto/kv_pb.ts";

/** The bytes of a field that is not set. */
export const noBytes: Uint8Array = new Uint8Array();

/** `bytes` as a `Buffer`, without a copy. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Bytes of a message, as the store has them. */
export function fromWire(bytes: Uint8Array): ByteString {
  return bytes.length === 0 ? "" : bufferOf(bytes).toString("latin1");
}

/** Bytes of the store, as a message has them. An array is not copied. */
export function toWire(bytes: Bytes): Uint8Array {
  if (typeof bytes !== "string") return bytes;
  return bytes === "" ? noBytes : Buffer.from(bytes, "latin1");
}

/** The keys that a request means. An end of one zero byte stands for all from `key` on. */
export function rangeFromWire(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  if (rangeEnd.length === 0) return { key: fromWire(key) };
  const end = fromWire(rangeEnd);
  return { key: fromWire(key), end: end === "\0" ? endOfKeys : end };
}

/** A range as a message has it. */
export function rangeToWire({ key, end = "" }: KeyRange): {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
} {
  return { key: toWire(key), rangeEnd: toWire(end === endOfKeys ? "\0" : end) };
}

/** The lease with this number, which may be negative; `noLease` for 0. */
export function leaseFromWire(id: bigint): LeaseId {
  return id === 0n ? noLease : BigInt.asUintN(64, id).toString(16).padStart(16, "0");
}

/** The number of a lease; 0 for `noLease`. */
export function leaseToWire(id: LeaseId): bigint {
  return id === noLease ? 0n : BigInt.asIntN(64, BigInt(`0x${id}`));
}

/** A key at some revision, as a message has it. */
export function entryToWire(entry: KeyValue): WireKeyValue {
  return {
    $typeName: "mvccpb.KeyValue",
    key: toWire(entry.key),
    createRevision: BigInt(entry.createRevision),
    modRevision: BigInt(entry.modRevision),
    version: BigInt(entry.version),
    value: toWire(entry.value),
    lease: leaseToWire(entry.lease),
  };
}
