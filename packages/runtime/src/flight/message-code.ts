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

/** A kind is encoded as its position in this list. Add new ones at the end. */
const kinds: readonly MessageKind[] = [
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
];

/** Writes everything in `message` that a core looks at; only the lengths of commands. */
export function writeMessage(stream: FlightWriter, message: Message): void {
  stream.number(kinds.indexOf(message.kind));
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
      break;
    case "read-index-response":
      stream.number(message.readId);
      stream.number(message.index);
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
  kind: MessageKind,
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
    case "append-entries": {
      const prev = readEntryId(stream);
      const commitIndex = stream.number();
      const entries = readEntries(stream, prev.index + 1, isBuilt);
      return { ...envelope, kind, prev, commitIndex, entries };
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
    default:
      return unreachable(kind);
  }
}

/** A read id. Reads of other implementations have bytes instead, which are not recorded. */
function readName(stream: FlightReader): Pick<ReadIndex, "readId" | "context"> {
  const readId = stream.number();
  return readId === none ? { readId, context: placeholder(stream, 0) } : { readId };
}
