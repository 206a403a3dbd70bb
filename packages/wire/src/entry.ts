import {
  assert,
  type Entry,
  type EntryKind,
  type LogIndex,
  newEntry,
  type Term,
} from "@quorate/core";
import type { ChunkWriter } from "./chunk-writer.ts";
import { upgradeConfChange } from "./conf-change-v1.ts";
import {
  malformed,
  prefixedBytes,
  ProtoReader,
  varintBytes,
  writeBytes,
  writeField,
  writeRaw,
} from "./protobuf.ts";

/** `raftpb.EntryType`. */
const entryNormal = 0;
const entryConfChange = 1;
const entryConfChangeV2 = 2;

/** Tags of `raftpb.Entry`: field number times eight plus wire type. */
const tagType = 0x08;
const tagTerm = 0x10;
const tagIndex = 0x18;
const tagData = 0x22;
const entryFieldMax = 4;

/** The tag of `entries` in `raftpb.Message`, with which a record begins. */
export const tagRecord = 0x3a;

/** How an entry that carries nothing but data begins: type, term and index 0, and the tag of the data. */
const commandHead = Uint8Array.of(tagType, entryNormal, tagTerm, 0, tagIndex, 0, tagData);

/** How many bytes an entry that carries nothing but `data` takes. */
export function commandEntryBytes(data: Uint8Array): number {
  return commandHead.length + prefixedBytes(data.length);
}

/** Writes an entry that carries nothing but `data`. */
export function writeCommandEntry(writer: ChunkWriter, data: Uint8Array): void {
  writer.raw(commandHead);
  writer.prefixed(data);
}

/** How many bytes the entry of a command of `length` bytes takes, without the tag and length of its record. */
export function commandBytes(term: Term, index: LogIndex, length: number): number {
  return 5 + varintBytes(term) + varintBytes(index) + prefixedBytes(length);
}

/** Writes the record of that entry at `start`, up to where its data begin, and returns that offset. */
export function writeCommandHead(
  bytes: Uint8Array,
  start: number,
  term: Term,
  index: LogIndex,
  length: number,
  entryBytes: number = commandBytes(term, index, length),
): number {
  let offset = writeField(bytes, start, tagRecord, entryBytes);
  offset = writeField(bytes, offset, tagType, entryNormal);
  offset = writeField(bytes, offset, tagTerm, term);
  offset = writeField(bytes, offset, tagIndex, index);
  return writeField(bytes, offset, tagData, length);
}

/** The bytes of `entry` as `raftpb.Entry`. They must not be changed: they may be the entry's own. */
export function encodeEntry(entry: Entry): Uint8Array {
  if (entry.encoded !== undefined) return entry.encoded;
  const bytes = new Uint8Array(encodedEntryBytes(entry));
  const end = writeEntry(bytes, 0, entry);
  assert(end === bytes.length, "an entry takes the bytes that were counted");
  return bytes;
}

/** How many bytes `entry` takes. */
export function encodedEntryBytes(entry: Entry): number {
  if (entry.encoded !== undefined) return entry.encoded.length;
  const headBytes = 4 + varintBytes(entry.term) + varintBytes(entry.index);
  return entry.kind === "no-op" ? headBytes : headBytes + 1 + prefixedBytes(entry.data.length);
}

/** Writes the bytes of `entry` at `start`, and returns the offset after them. */
export function writeEntry(bytes: Uint8Array, start: number, entry: Entry): number {
  if (entry.encoded !== undefined) return writeRaw(bytes, start, entry.encoded);
  let offset = writeField(bytes, start, tagType, typeOf(entry.kind));
  offset = writeField(bytes, offset, tagTerm, entry.term);
  offset = writeField(bytes, offset, tagIndex, entry.index);
  if (entry.kind !== "no-op") return writeBytes(bytes, offset, tagData, entry.data);
  assert(entry.data.length === 0, "a no-op carries no data");
  return offset;
}

/** The part of an entry that is not copied into a message if it is large. */
export function largestPart({ encoded, data }: Entry): Uint8Array {
  return encoded ?? data;
}

/** Like `writeEntry`, but in chunks. */
export function addEntry(writer: ChunkWriter, entry: Entry): void {
  if (entry.encoded !== undefined) {
    writer.raw(entry.encoded);
    return;
  }
  writer.field(tagType, typeOf(entry.kind));
  writer.field(tagTerm, entry.term);
  writer.field(tagIndex, entry.index);
  if (entry.kind === "no-op") return;
  writer.field(tagData, entry.data.length);
  writer.raw(entry.data);
}

/**
 * The entry in `bytes`, which must hold one `raftpb.Entry` and nothing else. Its `data` aliases them, and
 * so does `encoded`: they must not be changed as long as the entry is in use. `encoded` is kept if there are
 * fields that this version does not know, and for an EntryConfChange, whose `data` is that of the equivalent
 * EntryConfChangeV2. Throws `malformed`.
 */
export function decodeEntry(bytes: Uint8Array): Entry {
  return readFields(new ProtoReader(bytes));
}

/**
 * Reads the next field of the open message if it is a record as `writeCommandHead` begins one. Otherwise
 * reads nothing.
 */
export function readCommandRecord(reader: ProtoReader): Entry | undefined {
  const start = reader.offset;
  const bytes = reader.expected(tagRecord);
  if (bytes < 0) return undefined;
  const end = reader.offset + bytes;
  const type = reader.expected(tagType);
  const term = reader.expected(tagTerm);
  const index = reader.expected(tagIndex);
  const length = reader.expected(tagData);
  const isCommand = type === entryNormal && term >= 0 && index >= 0 && length >= 0;
  if (!isCommand || reader.offset + length !== end || !reader.moveTo(end)) {
    reader.moveTo(start);
    return undefined;
  }
  const data = new Uint8Array(reader.buffer, reader.byteOffset + end - length, length);
  return { term, index, kind: "command", data, encoded: undefined };
}

/** Reads an entry that is a field of the open message, and whose tag was just read. */
export function readEntry(reader: ProtoReader): Entry {
  const outer = reader.enter();
  const entry = readFields(reader);
  reader.leave(outer);
  return entry;
}

function readFields(reader: ProtoReader): Entry {
  const start = reader.offset;
  let type = entryNormal;
  let term = 0;
  let index = 0;
  let data: Uint8Array | undefined;
  let isKnown = true;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case tagType:
        type = reader.number();
        break;
      case tagTerm:
        term = reader.number();
        break;
      case tagIndex:
        index = reader.number();
        break;
      case tagData:
        data = reader.bytes();
        break;
      default:
        reader.skipUnknown(tag, entryFieldMax);
        isKnown = false;
    }
  }
  const isOld = type === entryConfChange;
  const encoded = isKnown && !isOld ? undefined : reader.viewSince(start);
  const kind = kindOf(type, data !== undefined);
  if (isOld) data = upgradeConfChange(data ?? new Uint8Array(0));
  return newEntry({ term, index }, kind, data, encoded);
}

function typeOf(kind: EntryKind): number {
  return kind === "conf-change" ? entryConfChangeV2 : entryNormal;
}

/** A normal entry is a command if it has data, even if that is empty; otherwise it is a no-op. */
function kindOf(type: number, hasData: boolean): EntryKind {
  switch (type) {
    case entryNormal:
      return hasData ? "command" : "no-op";
    case entryConfChange:
    case entryConfChangeV2:
      return "conf-change";
    default:
      throw malformed(`the entry type ${type} is unknown`);
  }
}
