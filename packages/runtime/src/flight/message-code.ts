import {
  type EntryId,
  type Message,
  type MessageKind,
  type NodeId,
  none,
  type ReadIndex,
  type Term,
  unreachable,
} from "@quorate/core";
import { decodeSnapshot, encodeSnapshot } from "@quorate/wire";
import { readEntries, writeEntries } from "./entry-code.ts";
import { type FlightReader, placeholder, readEntryId, readLength } from "./reader.ts";
import type { FlightWriter } from "./writer.ts";

/** A kind of message, or a variant of one with a field that earlier versions do not record. */
type RecordedKind = MessageKind | "commit-notice" | "read-index-in-term" | "read-index-committed";

/** A kind is encoded as its position in this list. Add new ones at the end. */
const kinds: readonly RecordedKind[] = [
  "pre-vote",
  "pre-vote-response",
  "request-vote",
  "request-vote-response",
  "append-entries",
  "append-entries-response",
  "append-entries-rejection",
  "install-snapshot",
  "timeout-now",
  "heartbeat",
  "heartbeat-response",
  "propose",
  "read-index",
  "read-index-response",
  "transfer-leader",
  "commit-notice",
  "read-index-in-term",
  "read-index-committed",
];

const kindCodes = new Map(kinds.map((kind, code) => [kind, code]));

function recordedKindOf(message: Message): RecordedKind {
  switch (message.kind) {
    case "append-entries":
      return message.isNotice === true ? "commit-notice" : message.kind;
    case "read-index":
      return message.senderTerm === undefined ? message.kind : "read-index-in-term";
    case "read-index-response":
      return message.indexTerm === undefined ? message.kind : "read-index-committed";
    default:
      return message.kind;
  }
}

/** Writes everything in `message` that a core looks at; only the lengths of commands. */
export function writeMessage(stream: FlightWriter, message: Message): void {
  stream.number(kindCodes.get(recordedKindOf(message)) ?? -1);
  stream.number(message.from);
  stream.number(message.to);
  stream.number(message.term);
  writeBody(stream, message);
}

function writeBody(stream: FlightWriter, message: Message): void {
  switch (message.kind) {
    case "pre-vote":
      writeId(stream, message.last);
      break;
    case "request-vote":
      writeId(stream, message.last);
      stream.flag(message.transfer === true);
      break;
    case "pre-vote-response":
    case "request-vote-response":
      stream.flag(message.granted);
      stream.flag(message.committed !== undefined);
      if (message.committed !== undefined) writeId(stream, message.committed);
      break;
    case "append-entries":
      writeId(stream, message.prev);
      stream.number(message.commitIndex);
      writeEntries(stream, message.entries, 0);
      break;
    case "append-entries-response":
      stream.number(message.matchIndex);
      break;
    case "append-entries-rejection":
      stream.number(message.prevIndex);
      writeId(stream, message.hint);
      break;
    case "install-snapshot":
      stream.prefixed(encodeSnapshot(message.snapshot));
      break;
    case "timeout-now":
    case "transfer-leader":
      break;
    case "heartbeat":
      stream.number(message.commitIndex);
      stream.number(message.readRound);
      break;
    case "heartbeat-response":
      stream.number(message.readRound);
      break;
    case "propose":
      stream.number(message.commands.length);
      for (const { length } of message.commands) stream.number(length);
      break;
    case "read-index":
      stream.number(message.readId);
      if (message.senderTerm !== undefined) stream.number(message.senderTerm);
      break;
    case "read-index-response":
      stream.number(message.readId);
      stream.number(message.index);
      if (message.indexTerm !== undefined) stream.number(message.indexTerm);
      break;
    default:
      unreachable(message);
  }
}

/** Writes the id of an entry. */
export function writeId(stream: FlightWriter, { term, index }: EntryId): void {
  stream.number(term);
  stream.number(index);
}

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** Reads a message; without its entries if `isBuilt` is false. Throws `malformed`. */
export function readMessage(stream: FlightReader, isBuilt: boolean): Message {
  const kind = stream.choice(kinds);
  const envelope: Envelope = { from: stream.number(), to: stream.number(), term: stream.number() };
  return readBody(stream, kind, envelope, isBuilt);
}

function readBody(
  stream: FlightReader,
  kind: RecordedKind,
  envelope: Envelope,
  isBuilt: boolean,
): Message {
  switch (kind) {
    case "pre-vote":
      return { ...envelope, kind, last: readEntryId(stream) };
    case "request-vote": {
      const last = readEntryId(stream);
      return { ...envelope, kind, last, ...(stream.flag() ? { transfer: true } : {}) };
    }
    case "pre-vote-response":
    case "request-vote-response": {
      const granted = stream.flag();
      return {
        ...envelope,
        kind,
        granted,
        ...(stream.flag() ? { committed: readEntryId(stream) } : {}),
      };
    }
    case "append-entries":
    case "commit-notice": {
      const prev = readEntryId(stream);
      const commitIndex = stream.number();
      const entries = readEntries(stream, prev.index + 1, isBuilt);
      const append = { ...envelope, kind: "append-entries", prev, commitIndex, entries } as const;
      return kind === "commit-notice" ? { ...append, isNotice: true } : append;
    }
    case "append-entries-response":
      return { ...envelope, kind, matchIndex: stream.number() };
    case "append-entries-rejection":
      return { ...envelope, kind, prevIndex: stream.number(), hint: readEntryId(stream) };
    case "install-snapshot":
      return { ...envelope, kind, snapshot: decodeSnapshot(stream.bytes()) };
    case "timeout-now":
    case "transfer-leader":
      return { ...envelope, kind };
    case "heartbeat":
      return { ...envelope, kind, commitIndex: stream.number(), readRound: stream.number() };
    case "heartbeat-response":
      return { ...envelope, kind, readRound: stream.number() };
    case "propose":
      return {
        ...envelope,
        kind,
        commands: stream.list(() => placeholder(stream, readLength(stream))),
      };
    case "read-index":
      return { ...envelope, kind, ...readName(stream) };
    case "read-index-response":
      return { ...envelope, kind, ...readName(stream), index: stream.number() };
    case "read-index-in-term":
      return { ...envelope, kind: "read-index", ...readName(stream), senderTerm: stream.number() };
    case "read-index-committed": {
      const body = { ...readName(stream), index: stream.number(), indexTerm: stream.number() };
      return { ...envelope, kind: "read-index-response", ...body };
    }
    default:
      return unreachable(kind);
  }
}

/** A read id. Reads of other implementations have bytes instead, which are not recorded. */
function readName(stream: FlightReader): Pick<ReadIndex, "readId" | "context"> {
  const readId = stream.number();
  return readId === none ? { readId, context: placeholder(stream, 0) } : { readId };
}
