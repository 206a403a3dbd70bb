import { at, type Entry, type Message } from "@quorate/core";
import {
  addEntry,
  commandEntryBytes,
  encodedEntryBytes,
  largestPart,
  readCommandRecord,
  readEntry,
  tagRecord as tagEntries,
  writeCommandEntry,
} from "./entry.ts";
import { prefixedBytes, ProtoReader, varintBytes, withItem } from "./protobuf.ts";
import { ChunkWriter } from "./chunk-writer.ts";
import { fromRaftpb, noEntries, type OutgoingMessage, toRaftpb } from "./raftpb.ts";
import { recordsAround, type Runs } from "./runs.ts";

/** Tags of `raftpb.Message`: field number times eight plus wire type. */
const tagType = 0x08;
const tagTo = 0x10;
const tagFrom = 0x18;
const tagTerm = 0x20;
const tagLogTerm = 0x28;
const tagIndex = 0x30;
const tagCommit = 0x40;
const tagSnapshot = 0x4a;
const tagReject = 0x50;
const tagRejectHint = 0x58;
const tagContext = 0x62;
const tagVote = 0x68;
const tagResponses = 0x72;
const messageFieldMax = 14;

/** What every message takes: ten tags of one byte, and one byte each for `reject` and `vote`. */
const fixedBytes = 12;

/** Where the id of the receiver begins in a message that was written here: after the type and its tag. */
export const receiverOffset = 3;

/** A message to be written: its fields, and the bytes that they take. */
export interface MessagePlan {
  readonly raw: OutgoingMessage;
  /** The records of its entries, if they are at hand. */
  readonly records: readonly Uint8Array[] | undefined;
  /** How many bytes the message takes. */
  readonly bytes: number;
  /** How many of these come in parts large enough to be referenced. */
  readonly referencedBytes: number;
}

/** Counts the bytes of `message`, and those of its parts of `referenceBytesMin` bytes and more. */
export function planMessage(message: Message, referenceBytesMin: number, runs?: Runs): MessagePlan {
  const raw = toRaftpb(message);
  let bytes = scalarBytes(raw);
  let referencedBytes = 0;
  const { entries, commands } = raw;
  const records =
    entries.length > 0 && runs !== undefined
      ? (runs.recordsOf(entries) ?? recordsAround(entries))
      : undefined;
  for (let i = 0; records !== undefined && i < records.length; i++) {
    const { length } = at(records, i);
    bytes += length;
    if (length >= referenceBytesMin) referencedBytes += length;
  }
  for (let i = 0; records === undefined && i < entries.length; i++) {
    const entry = at(entries, i);
    bytes += 1 + prefixedBytes(encodedEntryBytes(entry));
    const { length } = largestPart(entry);
    if (length >= referenceBytesMin) referencedBytes += length;
  }
  for (let i = 0; i < commands.length; i++) {
    const command = at(commands, i);
    bytes += 1 + prefixedBytes(commandEntryBytes(command));
    if (command.length >= referenceBytesMin) referencedBytes += command.length;
  }
  if (raw.snapshot !== undefined) {
    const { length } = raw.snapshot;
    bytes += 1 + prefixedBytes(length);
    if (length >= referenceBytesMin) referencedBytes += length;
  }
  if (raw.context !== undefined) bytes += 1 + prefixedBytes(raw.context.length);
  return { raw, records, bytes, referencedBytes };
}

function scalarBytes(raw: OutgoingMessage): number {
  return (
    fixedBytes +
    varintBytes(raw.type) +
    varintBytes(raw.to) +
    varintBytes(raw.from) +
    varintBytes(raw.term) +
    varintBytes(raw.logTerm) +
    varintBytes(raw.index) +
    varintBytes(raw.commit) +
    varintBytes(raw.rejectHint)
  );
}

/** Writes the message that was planned. */
export function writeMessage(writer: ChunkWriter, { raw, records }: MessagePlan): void {
  writer.field(tagType, raw.type);
  writer.field(tagTo, raw.to);
  writer.field(tagFrom, raw.from);
  writer.field(tagTerm, raw.term);
  writer.field(tagLogTerm, raw.logTerm);
  writer.field(tagIndex, raw.index);
  const { entries, commands } = raw;
  for (let i = 0; records !== undefined && i < records.length; i++) writer.raw(at(records, i));
  for (let i = 0; records === undefined && i < entries.length; i++) {
    const entry = at(entries, i);
    writer.field(tagEntries, encodedEntryBytes(entry));
    addEntry(writer, entry);
  }
  for (let i = 0; i < commands.length; i++) {
    const command = at(commands, i);
    writer.field(tagEntries, commandEntryBytes(command));
    writeCommandEntry(writer, command);
  }
  writer.field(tagCommit, raw.commit);
  if (raw.snapshot !== undefined) {
    writer.field(tagSnapshot, raw.snapshot.length);
    writer.raw(raw.snapshot);
  }
  writer.field(tagReject, raw.reject ? 1 : 0);
  writer.field(tagRejectHint, raw.rejectHint);
  if (raw.context !== undefined) {
    writer.field(tagContext, raw.context.length);
    writer.raw(raw.context);
  }
  writer.field(tagVote, 0);
}

/**
 * The bytes of `message` as `raftpb.Message`, in one buffer that the caller owns. For sending,
 * prefer `encodeBatch`.
 */
export function encodeMessage(message: Message): Uint8Array {
  const plan = planMessage(message, Number.POSITIVE_INFINITY);
  const writer = new ChunkWriter(plan.bytes, Number.POSITIVE_INFINITY);
  writeMessage(writer, plan);
  return at(writer.finish(), 0);
}

/**
 * The message in `bytes`, which must hold one `raftpb.Message` and nothing else. Its entries and
 * commands alias the bytes, which must not be changed while these are in use. Missing fields count
 * as 0, and unknown ones are skipped. Terms, indexes and ids are safe integers, but whether they
 * make sense is for `RaftNode.step` to check.
 *
 * Throws `malformed`, and `unknown_message` for a type that has no kind of message.
 */
export function decodeMessage(bytes: Uint8Array): Message {
  return readMessage(new ProtoReader(bytes));
}

/**
 * Reads the fields of the open message, up to its end: first those that come in the usual order, then the
 * rest in any. Notes the records of its entries in `runs`.
 */
export function readMessage(reader: ProtoReader, runs?: Runs): Message {
  let type = reader.expected(tagType, 0);
  let to = reader.expected(tagTo, 0);
  let from = reader.expected(tagFrom, 0);
  let term = reader.expected(tagTerm, 0);
  let logTerm = reader.expected(tagLogTerm, 0);
  let index = reader.expected(tagIndex, 0);
  let entries = readCommands(reader, runs);
  let commit = reader.expected(tagCommit, 0);
  let reject = reader.expected(tagReject) > 0;
  let rejectHint = reader.expected(tagRejectHint, 0);
  reader.expected(tagVote);
  let snapshot: Uint8Array | undefined;
  let context: Uint8Array | undefined;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case tagType:
        type = reader.number();
        break;
      case tagTo:
        to = reader.number();
        break;
      case tagFrom:
        from = reader.number();
        break;
      case tagTerm:
        term = reader.number();
        break;
      case tagLogTerm:
        logTerm = reader.number();
        break;
      case tagIndex:
        index = reader.number();
        break;
      case tagEntries:
        entries = withItem(entries, readEntry(reader));
        break;
      case tagCommit:
        commit = reader.number();
        break;
      case tagReject:
        reject = reader.number() !== 0;
        break;
      case tagRejectHint:
        rejectHint = reader.number();
        break;
      case tagContext:
        context = reader.bytes();
        break;
      default:
        if (tag === tagSnapshot) snapshot = reader.bytes();
        else skipOther(reader, tag);
    }
  }
  return fromRaftpb({
    type,
    to,
    from,
    term,
    logTerm,
    index,
    entries: entries ?? noEntries,
    commit,
    snapshot,
    reject,
    rejectHint,
    context,
  });
}

/** Reads the records of commands that come next, if any, and notes them in `runs`. */
function readCommands(reader: ProtoReader, runs: Runs | undefined): Entry[] | undefined {
  const start = reader.offset;
  const first = readCommandRecord(reader);
  if (first === undefined) return undefined;
  const entries = [first];
  for (let entry; (entry = readCommandRecord(reader)) !== undefined;) entries.push(entry);
  const { buffer, byteOffset, offset } = reader;
  runs?.addAll(entries, buffer, byteOffset + start, byteOffset + offset);
  return entries;
}

/** Skips a field that no kind of message uses. */
function skipOther(reader: ProtoReader, tag: number): void {
  if (tag === tagVote || tag === tagResponses) reader.skip(tag);
  else reader.skipUnknown(tag, messageFieldMax);
}
