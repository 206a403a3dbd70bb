import {
  assert,
  at,
  type Entry,
  type EntryId,
  type HardState,
  isSafe,
  viewOf,
} from "@quorate/core";
import {
  bytesOf,
  crc32c,
  crc32cBetween,
  encodedEntryBytes,
  malformed,
  prefixedBytes,
  ProtoReader,
  readCommandRecord,
  readEntry,
  writeEntry,
  writeField,
  writeRaw,
} from "@quorate/wire";
import { alignmentBytes, type SegmentHeader } from "./segment.ts";
import { oldRecordBytesOf, readOldRecords, writeOldRecords } from "./version-3.ts";
import { getUint64, roundUp, setUint64 } from "../files/bytes.ts";

/**
 * What one append wrote and one sync made durable. Each batch records the hard state and its own
 * place in the log, so a log may begin with any of them. Layout: FORMAT.md, "Batch".
 */
export interface Batch {
  /** Numbers the batches of the log from 1, across segments, without gaps. */
  readonly number: number;
  /** The entry before the first of `entries`; the last entry of the log if there are none. */
  readonly prev: EntryId;
  /** The entries of the batch, which replace everything after `prev`. */
  readonly entries: readonly Entry[];
  /** Whether the log starts afresh after `prev`, whatever came before: a snapshot has replaced that. */
  readonly isReset: boolean;
  readonly hardState: HardState;
}

/** The fixed part at the head of a batch. */
export interface BatchHeader extends Omit<Batch, "entries" | "isReset"> {
  readonly entryCount: number;
  /** `resetFlag` and `fieldsFlag`, or others that this version does not know. */
  readonly flags: number;
  /** The length of the payload, without padding. */
  readonly payloadBytes: number;
  readonly payloadCrc: number;
}

/** The length of a batch's header. */
export const batchHeaderBytes = 80;
/**
 * The length of a batch's trailer. Whatever the payload is, the trailer tells a complete batch from
 * one that was cut short. If the head is lost, it still shows that there was a batch, and which.
 */
export const trailerBytes = 16;

const headMarker = 0x48435442; // "BTCH"
const trailerMarker = 0x444e4542; // "BEND"
/** The first byte of either marker. */
const markerStart = headMarker & 0xff;
/** The log starts afresh after `prev`. */
const resetFlag = 1;
/** The records are fields of a message. Without this, they are those of version 3. */
const fieldsFlag = 2;
/** The tag of `entries` in a `raftpb.Message`. */
const recordTag = 0x3a;
/** The longest payload of a batch, in bytes. */
export const payloadBytesMax: number = 2 ** 30;

/** The length of a batch, with padding and trailer, and without the stamps of its sectors. */
export function batchBytes(payloadBytes: number): number {
  return roundUp(batchHeaderBytes + payloadBytes, alignmentBytes) + trailerBytes;
}

/**
 * The length of a batch of `entries` in a segment of `header`'s version, without stamps. Its payload is at
 * most 1 GiB: its field could express 4 GiB, but files cannot be read in chunks of more than 2 GiB.
 */
export function batchBytesIn(
  header: Pick<SegmentHeader, "version">,
  entries: readonly Entry[],
  records?: readonly Uint8Array[],
): number {
  const isAtHand = records !== undefined && header.version !== 3;
  const length = isAtHand ? bytesOf(records) : recordBytesIn(header, entries);
  assert(length <= payloadBytesMax, "a batch holds at most 1 GiB of entries");
  return batchBytes(length);
}

/** The length of `entries` as records of `header`'s version, even if they are too long for a payload. */
export function recordBytesIn(
  header: Pick<SegmentHeader, "version">,
  entries: readonly Entry[],
): number {
  if (header.version === 3) return oldRecordBytesOf(entries);
  let length = 0;
  for (let place = 0; place < entries.length; place++) {
    length += 1 + prefixedBytes(encodedEntryBytes(at(entries, place)));
  }
  return length;
}

/**
 * Writes `entries` at `start` as a `raftpb.Message` has them: each with its tag and its length. Returns the
 * offset after them. If their `records` are at hand, those are copied.
 */
function writeRecords(
  into: Uint8Array,
  start: number,
  entries: readonly Entry[],
  records: readonly Uint8Array[] | undefined,
): number {
  let offset = start;
  if (records !== undefined) {
    for (let i = 0; i < records.length; i++) offset = writeRaw(into, offset, at(records, i));
    return offset;
  }
  for (let place = 0; place < entries.length; place++) {
    const entry = at(entries, place);
    offset = writeEntry(into, writeField(into, offset, recordTag, encodedEntryBytes(entry)), entry);
  }
  return offset;
}

/** The entries in `payload`, which they alias. Throws `malformed`. */
function readRecords(payload: Uint8Array): Entry[] {
  const reader = new ProtoReader(payload);
  const entries: Entry[] = [];
  while (reader.more) {
    const command = readCommandRecord(reader);
    if (command !== undefined) entries.push(command);
    else if (reader.tag() === recordTag) entries.push(readEntry(reader));
    else throw malformed("a record is no entry");
  }
  return entries;
}

/** Where a head or a trailer is put together, with the part that its checksum covers: views are costly. */
function newDraft(length: number): { bytes: Uint8Array; view: DataView; checked: Uint8Array } {
  const bytes = new Uint8Array(length);
  return { bytes, view: viewOf(bytes), checked: bytes.subarray(8) };
}

const head = newDraft(batchHeaderBytes);
const trailer = newDraft(trailerBytes);

/**
 * Writes `batch`, as `segment` needs it, at the start of `into`, which must have space for it. Returns its
 * length. It has no stamps yet. `records` are those of its entries, if the caller has them.
 */
export function encodeBatch(
  batch: Batch,
  { header, seed }: { readonly header: SegmentHeader; readonly seed: number },
  into: Uint8Array,
  records?: readonly Uint8Array[],
): number {
  const isOld = header.version === 3;
  const offset = isOld
    ? writeOldRecords(into, batchHeaderBytes, batch.entries)
    : writeRecords(into, batchHeaderBytes, batch.entries, records);
  const length = batchBytes(offset - batchHeaderBytes);
  assert(length <= into.length, "the buffer has room for the batch");
  // A call of `fill` costs more than these few bytes.
  for (let place = offset; place < length - trailerBytes; place++) into[place] = 0;
  into.set(draftTrailer(batch.number, seed), length - trailerBytes);

  const { view } = head;
  view.setUint32(0, headMarker, true);
  view.setUint32(8, crc32cBetween(into, batchHeaderBytes, offset, seed), true);
  view.setUint32(12, offset - batchHeaderBytes, true);
  setUint64(view, 16, batch.number);
  setUint64(view, 24, batch.prev.term);
  setUint64(view, 32, batch.prev.index);
  setUint64(view, 40, batch.hardState.term);
  setUint64(view, 48, batch.hardState.vote);
  setUint64(view, 56, batch.hardState.commitIndex);
  view.setUint32(64, batch.entries.length, true);
  view.setUint32(68, (batch.isReset ? resetFlag : 0) | (isOld ? 0 : fieldsFlag), true);
  view.setUint32(4, crc32c(head.checked, seed), true);
  into.set(head.bytes);
  return length;
}

/** The trailer of batch `number` in the segment that has `seed`. */
export function encodeTrailer(number: number, seed: number): Uint8Array {
  return draftTrailer(number, seed).slice();
}

/** Like `encodeTrailer`, but valid only until the next call. */
function draftTrailer(number: number, seed: number): Uint8Array {
  const { bytes, view, checked } = trailer;
  view.setUint32(0, trailerMarker, true);
  setUint64(view, 8, number);
  view.setUint32(4, crc32c(checked, seed), true);
  return bytes;
}

/** Whether a head or a trailer may begin at `offset` of `bytes`, judging by one byte. */
export function isMarker(bytes: Uint8Array, offset: number): boolean {
  return bytes[offset] === markerStart;
}

/** The number of the batch that has an intact head or trailer at `offset` of `bytes`, if there is one. */
export function numberAt(bytes: Uint8Array, offset: number, seed: number): number | undefined {
  if (!isMarker(bytes, offset)) return undefined;
  return decodeBatchHeader(bytes, offset, seed)?.number ?? decodeTrailer(bytes, offset, seed);
}

function decodeTrailer(bytes: Uint8Array, offset: number, seed: number): number | undefined {
  if (offset + trailerBytes > bytes.length) return undefined;
  const view = viewOf(bytes.subarray(offset, offset + trailerBytes));
  if (view.getUint32(0, true) !== trailerMarker) return undefined;
  const crc = crc32c(bytes.subarray(offset + 8, offset + trailerBytes), seed);
  return view.getUint32(4, true) === crc ? getUint64(view, 8) : undefined;
}

/** The header at `offset` of `bytes`, or undefined if there is none with a valid checksum. */
export function decodeBatchHeader(
  bytes: Uint8Array,
  offset: number,
  seed: number,
): BatchHeader | undefined {
  if (offset + batchHeaderBytes > bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + offset, batchHeaderBytes);
  if (view.getUint32(0, true) !== headMarker) return undefined;
  if (
    view.getUint32(4, true) !== crc32c(bytes.subarray(offset + 8, offset + batchHeaderBytes), seed)
  ) {
    return undefined;
  }
  return {
    payloadCrc: view.getUint32(8, true),
    payloadBytes: view.getUint32(12, true),
    number: getUint64(view, 16),
    prev: { term: getUint64(view, 24), index: getUint64(view, 32) },
    hardState: {
      term: getUint64(view, 40),
      vote: getUint64(view, 48),
      commitIndex: getUint64(view, 56),
    },
    entryCount: view.getUint32(64, true),
    flags: view.getUint32(68, true),
  };
}

/**
 * The batch that consists of `header` and its payload, whose checksum has been verified. The entries alias
 * `payload`. Throws `malformed` if the two do not match: this program never wrote them.
 */
export function decodeBatch(header: BatchHeader, payload: Uint8Array): Batch {
  const { number, prev, hardState } = header;
  const numbers = [
    number,
    prev.term,
    prev.index,
    hardState.term,
    hardState.vote,
    hardState.commitIndex,
  ];
  if (!numbers.every(isSafe)) throw malformed("a number is out of range");
  if (header.flags > (resetFlag | fieldsFlag)) throw malformed("a flag is unknown");
  const entries =
    (header.flags & fieldsFlag) === 0 ? readOldRecords(payload) : readRecords(payload);
  if (entries.length !== header.entryCount) throw malformed("the number of entries differs");
  return { number, prev, entries, hardState, isReset: beginsAnew(header) };
}

/** Whether the log starts afresh with the batch of `header`. */
export function beginsAnew(header: BatchHeader): boolean {
  return (header.flags & resetFlag) !== 0;
}
