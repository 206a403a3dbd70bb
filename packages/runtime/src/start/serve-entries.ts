import {
  at,
  type Entry,
  isHollow,
  isSafe,
  joinChunks,
  type LogIndex,
  none,
  RaftError,
  type RaftNode,
} from "@quorate/core";
import type { MissingEntries } from "@quorate/wal";
import {
  decodeEntry,
  decodeRecord,
  encodedEntryBytes,
  encodeEntry,
  encodeRecord,
} from "@quorate/wire";
import type { Method } from "../calls/call.ts";
import type { LogReader } from "../disk/log-reader.ts";

/**
 * How one member provides entries that another has lost from its log: as answers to calls, which are
 * protobuf messages:
 *
 *     message EntriesRequest {    message EntriesResponse {
 *       uint64 first = 1;           repeated raftpb.Entry entries = 1;
 *       uint64 last = 2;          }
 *       uint64 lastTerm = 3;
 *     }
 *
 * The answer contains entries from `first` on: as many as fit into `answerBytesMax`, and at least one. With a
 * `lastTerm`, only a log that has an entry of this term at `last` provides them: all logs with that entry
 * are the same up to there (§5.3), whether or not any of it is committed.
 */

/** The maximum size of the entries in one answer, unless a single entry is longer. */
const answerBytesMax = 1024 * 1024;
/** The maximum size of the tag and the length before an entry. */
const entryHeadBytesMax = 6;

/** Encodes a call that asks for `missing`. */
export function encodeEntriesRequest({ first, last, lastTerm }: MissingEntries): Uint8Array {
  return encodeRecord([first, last, lastTerm])[0] ?? new Uint8Array(0);
}

/** Decodes what a call asks for. Throws `malformed`. */
export function decodeEntriesRequest(payload: Uint8Array): MissingEntries {
  const [first = 0, last = 0, lastTerm = 0] = decodeRecord(payload, ["number", "number", "number"]);
  if (isSafe(first) && isSafe(last) && first > none && first <= last) {
    return { first, last, lastTerm };
  }
  throw new RaftError("malformed", `there are no entries ${first} to ${last}`);
}

/**
 * The method with which any member provides entries of the log of `node`; `reader` reads those that are
 * evicted. The method fails with `log_lost` if the log does not have them or cannot read them, and with
 * `busy` if too many such calls wait for the disk.
 */
export function entriesMethod(
  node: Pick<RaftNode, "entries">,
  reader: Pick<LogReader, "fetch">,
): Method {
  return (payload, _, reply) => {
    const entries = entriesFor(node, decodeEntriesRequest(payload));
    let isAwaited = true;
    const answer = (whole: readonly Entry[] | undefined): void => {
      if (!isAwaited) return;
      if (whole !== undefined) reply(encodeEntriesResponse(whole));
      else reply(new RaftError("log_lost", "the entries cannot be read from this log"));
    };
    if (entries.some(isHollow)) reader.fetch(entries, answer);
    else answer(entries);
    return {
      end: () => {
        isAwaited = false;
        return undefined;
      },
    };
  };
}

function entriesFor(
  node: Pick<RaftNode, "entries">,
  { first, last, lastTerm }: MissingEntries,
): Entry[] {
  const { term } = entryAt(node, last);
  if (lastTerm !== none && term !== lastTerm) {
    const detail = `entry ${last} is of term ${term} here, and not of term ${lastTerm}`;
    throw new RaftError("log_lost", detail);
  }
  const served: Entry[] = [];
  let bytes = 0;
  for (let index = first; index <= last; index++) {
    const entry = entryAt(node, index);
    const plain = isHollow(entry) ? { ...entry, encoded: undefined } : entry;
    bytes += encodedEntryBytes(plain) + entryHeadBytesMax;
    if (served.length > 0 && bytes > answerBytesMax) break;
    served.push(entry);
  }
  return served;
}

function entryAt(node: Pick<RaftNode, "entries">, index: LogIndex): Entry {
  try {
    return at(node.entries(index, index), 0);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    throw new RaftError("log_lost", `entry ${index} is not in this log`);
  }
}

/** Encodes an answer that contains `entries`. */
export function encodeEntriesResponse(entries: readonly Entry[]): Uint8Array {
  return joinChunks(entries.flatMap((entry) => encodeRecord([encodeEntry(entry)])));
}

/** Decodes the entries of an answer, which are views of its bytes. Throws `malformed`. */
export function decodeEntriesResponse(bytes: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  decodeRecord(bytes, [(reader) => entries.push(decodeEntry(reader.bytes()))]);
  return entries;
}
