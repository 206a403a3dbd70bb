import { RaftError } from "@quorate/core";
import { type ByteFormat, ByteReader } from "@quorate/wire";
import { type Bytes, type ByteString, byteStringAt, valueAt } from "../model/bytes.ts";
import { type KeyValue, type LeaseId, noLease } from "../model/keys.ts";
import { isLeaseId } from "../model/lease-id.ts";
import { keyBytesMax, storedValueBytesMax } from "../model/limits.ts";

/** The error for bytes that break the format. */
export function malformed(reason: string): RaftError {
  return new RaftError("malformed", reason);
}

/** Whether values are copied, or are views of the bytes that they were read from. */
export type ValueMode = "copies" | "views";

interface StoreFormat extends ByteFormat {
  readonly mode: ValueMode;
}

const copies: StoreFormat = { varintBytesMax: 8, malformed, mode: "copies" };
const views: StoreFormat = { varintBytesMax: 8, malformed, mode: "views" };

/** A reader of what a `Writer` wrote. It throws `malformed`, and so do the functions in this file. */
export type Reader = ByteReader<StoreFormat>;

/** Returns a reader of `bytes`. Only values that are read as views share memory with them. */
export function readerOf(bytes: Uint8Array, mode: ValueMode = "copies"): Reader {
  return new ByteReader(bytes, mode === "copies" ? copies : views);
}

/** Reads a sign and a number. */
export function signedFrom(reader: Reader): number {
  return reader.flag() ? 0 - reader.number() : reader.number();
}

/** Reads what `Writer.optionalSigned` wrote. */
export function optionalSignedFrom(reader: Reader): number | undefined {
  return reader.flag() ? signedFrom(reader) : undefined;
}

/** Reads a key, a bound of a range, or a name. By default, its length comes first. */
export function stringFrom(
  reader: Reader,
  length: number = reader.number(keyBytesMax + 1),
): ByteString {
  return byteStringAt(reader.source, reader.skip(length), reader.offset);
}

/** Reads the value of a key. By default, its length comes first. */
export function valueFrom(
  reader: Reader,
  length: number = reader.number(storedValueBytesMax),
): Bytes {
  if (reader.format.mode === "views") return reader.bytes(length);
  return valueAt(reader.source, reader.skip(length), reader.offset);
}

/** Reads the id of a lease, or `noLease`. */
export function leaseIdFrom(reader: Reader): LeaseId {
  const id = stringFrom(reader);
  if (id === noLease || isLeaseId(id)) return id;
  throw malformed("a lease has no valid id");
}

/** Reads a key with its value, its revisions and its lease. */
export function entryFrom(reader: Reader): KeyValue {
  return {
    key: stringFrom(reader, reader.number(keyBytesMax)),
    value: valueFrom(reader),
    createRevision: reader.number(),
    modRevision: reader.number(),
    version: reader.number(),
    lease: leaseIdFrom(reader),
    index: reader.number(),
  };
}
