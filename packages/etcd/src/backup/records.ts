import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { ignoreError } from "@quorate/core";
import type { Bytes, ByteString, KeyVersion, LeaseId, Revision } from "@quorate/store";
import { fromWire, leaseFromWire, leaseToWire, noBytes } from "../api/bytes.ts";
import { damaged, type FoundItem } from "../bolt/reader.ts";
import type { Item } from "../bolt/writer.ts";

/**
 * What etcd keeps in its buckets `key` and `lease`. Fixed numbers are big-endian; values are protobuf.
 *
 * ```text
 * key:    revision:8 "_" place:8 ["t"]  →  1 key, 2 created at, 3 changed at, 4 version, 5 value, 6 lease
 * lease:  id:8                          →  1 id, 2 seconds to live
 * ```
 *
 * `place` counts the changes of one revision, and `t` marks a delete, whose value has only the key.
 */

/** The fields of a message by their numbers. */
export interface Fields {
  has(field: number): boolean;
  /** Of 64 bits, with a sign. */
  integer(field: number): bigint;
  /** From 0 to 2⁵³ − 1. */
  count(field: number): number;
  bytes(field: number): Uint8Array;
}

const revisionKeyBytes = 17;

/** The fields of any message. Those that it lacks are 0 or empty. Throws `corrupt`, and so do they. */
export function decodeFields(message: Uint8Array): Fields {
  const found = new Map<number, bigint | Uint8Array>();
  const reader = new BinaryReader(message);
  try {
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (type === WireType.Varint) found.set(field, BigInt(reader.int64()));
      else if (type === WireType.LengthDelimited) found.set(field, reader.bytes());
      else reader.skip(type, field);
    }
  } catch (error) {
    ignoreError(error);
    throw damaged("a record is no message of protobuf");
  }
  const integer = (field: number): bigint => {
    const value = found.get(field) ?? 0n;
    if (typeof value === "bigint") return value;
    throw damaged("a record has bytes in place of a number");
  };
  return {
    has: (field) => found.has(field),
    integer,
    count: (field) => safe(integer(field)),
    bytes(field) {
      const value = found.get(field) ?? noBytes;
      if (typeof value !== "bigint") return value;
      throw damaged("a record has a number in place of bytes");
    },
  };
}

/** `value` in 8 bytes. */
export function encodeCount(value: number): ByteString {
  const high = Math.floor(value / 2 ** 32);
  return String.fromCharCode(
    ...[high >>> 24, (high >>> 16) & 0xff, (high >>> 8) & 0xff, high & 0xff],
    ...[value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff],
  );
}

/** The number in the first 8 bytes; 0 if there is no such value. Throws `corrupt`. */
export function decodeCount(bytes: Buffer | undefined): number {
  if (bytes === undefined) return 0;
  if (bytes.length < 8) throw damaged("a number is cut short");
  return safe(bytes.readBigInt64BE(0));
}

/** The name of a change. */
export function revisionKey(revision: Revision, place: number): ByteString {
  return `${encodeCount(revision)}_${encodeCount(place)}`;
}

/** `version` as the change with this `place` in its revision. The value is not copied. */
export function encodeVersion(version: KeyVersion, place: number): Item {
  const { key, value, createRevision, modRevision, lease } = version;
  const name = revisionKey(modRevision, place);
  const head = `\x0a${varint(key.length)}${key}`;
  if (version.version === 0) return { key: `${name}t`, value: [head] };
  const numbers = `\x10${varint(createRevision)}\x18${varint(modRevision)}\x20${varint(version.version)}`;
  const parts: Bytes[] = [head + numbers];
  if (value.length > 0) parts.push(`\x2a${varint(value.length)}`, value);
  if (lease !== "") parts.push(`\x30${longVarint(leaseToWire(lease))}`);
  return { key: name, value: parts };
}

/** The revision of an item of the bucket `key`. Throws `corrupt`. */
export function revisionOf({ key }: FoundItem): Revision {
  if (
    key[8] !== "_" ||
    key.length < revisionKeyBytes ||
    !/^t?$/.test(key.slice(revisionKeyBytes))
  ) {
    throw damaged("a change has no revision");
  }
  return decodeCount(Buffer.from(key, "latin1"));
}

/** The change in an item of the bucket `key`. Throws `corrupt`. */
export function decodeVersion(item: FoundItem): KeyVersion {
  const modRevision = revisionOf(item);
  const fields = decodeFields(item.value);
  const key = fromWire(fields.bytes(1));
  // `etcdutl snapshot restore --bump-revision` leaves a change without a key.
  if (item.key.length > revisionKeyBytes || item.value.length === 0) {
    return { key, value: "", createRevision: 0, modRevision, version: 0, lease: "" };
  }
  const [createRevision, version] = [fields.count(2), fields.count(4)];
  const isSound = createRevision > 0 && createRevision <= modRevision && version > 0;
  if (!isSound || key === "" || fields.count(3) !== modRevision) {
    throw damaged(`a change of revision ${modRevision} contradicts itself`);
  }
  const lease = leaseFromWire(fields.integer(6));
  return { key, value: fields.bytes(5), createRevision, modRevision, version, lease };
}

/** A lease as an item of the bucket `lease`. Its time to live is rounded up to seconds. */
export function encodeLease({ id, ttlMs }: { readonly id: LeaseId; readonly ttlMs: number }): Item {
  const value = `\x08${longVarint(leaseToWire(id))}\x10${varint(Math.ceil(ttlMs / 1000))}`;
  return { key: Buffer.from(id, "hex").toString("latin1"), value: [value] };
}

/** The lease in an item of the bucket `lease`. Throws `corrupt`. */
export function decodeLease(item: FoundItem): { readonly id: LeaseId; readonly ttlMs: number } {
  const fields = decodeFields(item.value);
  const id = leaseFromWire(fields.integer(1));
  const seconds = fields.count(2);
  if (id !== Buffer.from(item.key, "latin1").toString("hex") || seconds > 9e9) {
    throw damaged("a lease has a wrong id or time to live");
  }
  return { id, ttlMs: 1000 * Math.max(1, seconds) };
}

function safe(value: bigint): number {
  if (value >= 0n && value <= Number.MAX_SAFE_INTEGER) return Number(value);
  throw damaged(`a record has the number ${value}`);
}

function varint(value: number): ByteString {
  if (value < 0x80) return String.fromCharCode(value);
  return String.fromCharCode((value & 0x7f) | 0x80) + varint(Math.floor(value / 0x80));
}

function longVarint(value: bigint): ByteString {
  const bits = BigInt.asUintN(64, value);
  const [low, high] = [Number(bits & 0xfff_ffffn), Number(bits >> 28n)];
  // With a bit above them, the low 28 bits take four bytes that all say that more follow.
  return high === 0 ? varint(low) : varint(low + 2 ** 28).slice(0, 4) + varint(high);
}
