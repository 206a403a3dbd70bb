import {
  type CompleteOptions,
  completeOptions,
  encodeConfState,
  type EntryId,
  type HardState,
  type HandoverImage,
  type LogImage,
  type LogIndex,
  type NodeId,
  type NodeImage,
  none,
  RaftError,
  type RaftOptions,
  type Snapshot,
  type StepDownReason,
} from "@quorate/core";
import { decodeSnapshot, encodeSnapshot } from "@quorate/wire";
import { readEntries, writeEntries } from "./entry-code.ts";
import { readMessage, writeId, writeMessage } from "./message-code.ts";
import type { OlderEntries } from "./older-entries.ts";
import { readMap, readRole, writeMap, writeRole } from "./role-code.ts";
import { type FlightReader, malformed, readConfState, readEntryId, readerOf } from "./reader.ts";
import { FlightWriter } from "./writer.ts";

const reasons: readonly (StepDownReason | undefined)[] = [
  undefined,
  "newer-term",
  "no-quorum",
  "removed",
  "asked",
];
/** Added to the number of the reason if a doubt follows. */
const doubtFlag = 16;
/** Added to the number of the reason if a backoff follows, as it does in every record from version 2 on. */
const backoffFlag = 32;
/** Added as well if the backoff has a rank, as it does in every record from version 3 on. */
const rankFlag = 64;
/** Added as well if the backoff has a `wonTerm`, as it does in every record from version 4 on. */
const wonFlag = 128;

/**
 * Writes all of `image`, starting with the index from which its log is described; only the lengths of
 * commands.
 */
export function writeImage(stream: FlightWriter, image: NodeImage): void {
  stream.number(image.log.from);
  stream.number(image.id);
  writeOptions(stream, image.options);
  stream.prefixed(encodeConfState(image.confState));
  stream.number(image.confIndex);
  writeSnapshot(stream, image.snapshot);
  writeSnapshot(stream, image.restoring);
  writeLog(stream, image.log, image.appliedIndex);
  stream.number(image.applyingChanges.length);
  for (const change of image.applyingChanges) {
    stream.number(change.index);
    writeEntries(stream, [change], 0);
  }
  writeOutbox(stream, image);
  for (const value of numbersOf(image)) stream.number(value);
  writeOptionalParts(stream, image);
  writeHardState(stream, image.handedHardState);
  writeHardState(stream, image.persistedHardState);
  writeRole(stream, image.role);
  writeHandover(stream, image.handover);
}

/** The parts that a state may lack. One number says which of them it has. */
type OptionalParts = Pick<NodeImage, "stepDownReason" | "doubt" | "backoff">;

function writeOptionalParts(stream: FlightWriter, parts: OptionalParts): void {
  const { stepDownReason, doubt, backoff } = parts;
  const { rank, wonTerm } = backoff ?? {};
  const flags =
    (doubt === undefined ? 0 : doubtFlag) +
    (backoff === undefined ? 0 : backoffFlag) +
    (rank === undefined ? 0 : rankFlag) +
    (wonTerm === undefined ? 0 : wonFlag);
  stream.number(reasons.indexOf(stepDownReason) + flags);
  if (doubt !== undefined) {
    writeId(stream, doubt.last);
    stream.number(doubt.otherLogs.size);
    for (const [id, last] of doubt.otherLogs) {
      stream.number(id);
      writeId(stream, last);
    }
  }
  if (backoff !== undefined) {
    stream.number(backoff.forVotesTicks);
    stream.number(backoff.forSyncTicks);
    stream.number(backoff.syncTicks);
    stream.number(backoff.endedTerms?.first ?? none);
    stream.number(backoff.endedTerms?.last ?? none);
    writeMap(stream, backoff.refusals);
  }
  if (rank !== undefined) {
    stream.number(rank.term);
    stream.flag(rank.isFirst);
    stream.number(rank.firstCount);
  }
  if (wonTerm !== undefined) stream.number(wonTerm);
}

function readOptionalParts(stream: FlightReader): OptionalParts {
  const number = stream.number();
  return {
    stepDownReason: reasons[number % doubtFlag],
    doubt: number % backoffFlag >= doubtFlag ? readDoubt(stream) : undefined,
    backoff: number >= backoffFlag ? readBackoff(stream, number) : undefined,
  };
}

function readDoubt(stream: FlightReader): NodeImage["doubt"] {
  const last = readEntryId(stream);
  const otherLogs = new Map(stream.list(() => [stream.number(), readEntryId(stream)] as const));
  return { last, otherLogs };
}

function readBackoff(stream: FlightReader, flags: number): NodeImage["backoff"] {
  const [forVotesTicks, forSyncTicks, syncTicks] = [
    stream.number(),
    stream.number(),
    stream.number(),
  ];
  const [first, last] = [stream.number(), stream.number()];
  const endedTerms = first === none ? undefined : { first, last };
  const refusals = readMap(stream);
  const rank =
    flags >= rankFlag
      ? { term: stream.number(), isFirst: stream.flag(), firstCount: stream.number() }
      : undefined;
  const wonTerm = flags >= wonFlag ? stream.number() : undefined;
  return { forVotesTicks, forSyncTicks, syncTicks, endedTerms, refusals, rank, wonTerm };
}

/** The numeric fields, in the order in which they are written. */
function numbersOf(image: NodeImage): readonly number[] {
  return [
    image.randomState,
    image.term,
    image.vote,
    image.commitIndex,
    image.applyingIndex,
    image.appliedIndex,
    image.applyingBytes,
    image.ticks,
    image.leaderHeardAt,
    image.electionElapsedTicks,
    image.electionTimeoutTicks,
    image.heartbeatElapsedTicks,
    image.nextReadId,
  ];
}

function readNumbers(stream: FlightReader) {
  return {
    randomState: stream.number(),
    term: stream.number(),
    vote: stream.number(),
    commitIndex: stream.number(),
    applyingIndex: stream.number(),
    appliedIndex: stream.number(),
    applyingBytes: stream.number(),
    ticks: stream.number(),
    leaderHeardAt: stream.number(),
    electionElapsedTicks: stream.number(),
    electionTimeoutTicks: stream.number(),
    heartbeatElapsedTicks: stream.number(),
    nextReadId: stream.number(),
  };
}

/**
 * Reads an image, with the whole log; `older` may know the lengths of entries that the image leaves out.
 * Throws `malformed`.
 */
export function readImage(stream: FlightReader, older: OlderEntries): NodeImage {
  const from = stream.number();
  const id = stream.number();
  const options = readOptions(stream, id);
  const confState = readConfState(stream);
  const confIndex = stream.number();
  const snapshot = readSnapshot(stream);
  const restoring = readSnapshot(stream);
  const log = readLog(stream, from, older);
  const applyingChanges = stream.list(() => readEntries(stream, stream.number(), true)).flat();
  const outbox = {
    messages: stream.list(() => readMessage(stream, true)),
    messagesAfterPersist: stream.list(() => readMessage(stream, true)),
    reads: stream.list(() => ({ readId: stream.number(), index: stream.number() })),
  };
  const numbers = readNumbers(stream);
  if (numbers.commitIndex > log.base.index + log.entries.length) {
    throw malformed("more is committed than is in the log");
  }
  const optionalParts = readOptionalParts(stream);
  const handedHardState = readHardState(stream);
  const persistedHardState = readHardState(stream);
  const role = readRole(stream, options.inflight);
  const handover = readHandover(stream);
  return {
    id,
    options,
    confState,
    confIndex,
    snapshot,
    restoring,
    log,
    applyingChanges,
    outbox,
    ...numbers,
    ...optionalParts,
    handedHardState,
    persistedHardState,
    role,
    handover,
  };
}

/** The index from which the log is described in the encoded `image`. Throws `malformed`. */
export function fromOf(image: Uint8Array): LogIndex {
  return readerOf(image).number();
}

/** Encodes `image`, starting with a buffer of `likelyBytes`. */
export function encodeImage(image: NodeImage, likelyBytes: number): Uint8Array {
  for (let bytes = likelyBytes; ; bytes *= 2) {
    const stream = new FlightWriter(new Uint8Array(bytes));
    writeImage(stream, image);
    if (stream.fits) return stream.bytes.subarray(0, stream.offset);
  }
}

function writeOptions(stream: FlightWriter, options: CompleteOptions): void {
  stream.number(options.electionTimeoutTicks);
  stream.number(options.heartbeatTicks);
  stream.flag(options.preVote);
  stream.flag(options.checkQuorum);
  stream.flag(options.leaseReads);
  stream.number(options.campaignDelayTicks);
  stream.flag(options.forwardProposals);
  stream.number(options.commandBytesMax);
  stream.number(options.messageBytesMax);
  stream.number(options.applyBytesMax);
  stream.number(options.uncommittedBytesMax);
  stream.number(options.inflight.countMax);
  stream.number(options.inflight.bytesMax);
  stream.number(options.pendingReadCountMax);
  stream.number(options.seed);
}

/** Impossible options, such as limits of 0, are malformed: the core would loop forever. */
function readOptions(stream: FlightReader, id: NodeId): CompleteOptions {
  const options: RaftOptions = {
    electionTimeoutTicks: stream.number(),
    heartbeatTicks: stream.number(),
    preVote: stream.flag(),
    checkQuorum: stream.flag(),
    leaseReads: stream.flag(),
    campaignDelayTicks: stream.number(),
    forwardProposals: stream.flag(),
    commandBytesMax: stream.number(),
    messageBytesMax: stream.number(),
    applyBytesMax: stream.number(),
    uncommittedBytesMax: stream.number(),
    inflightCountMax: stream.number(),
    inflightBytesMax: stream.number(),
    pendingReadCountMax: stream.number(),
    seed: stream.number(),
  };
  try {
    return completeOptions(id, options);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    throw malformed(error.message);
  }
}

function writeLog(stream: FlightWriter, log: LogImage, appliedIndex: number): void {
  writeId(stream, log.base);
  stream.number(log.terms.length);
  for (const first of log.terms) writeId(stream, first);
  writeEntries(stream, log.entries, appliedIndex);
  stream.number(log.handedIndex);
  stream.number(log.persistedIndex);
  stream.number(log.writes.length);
  for (const { number, lastIndex } of log.writes) {
    stream.number(number);
    stream.number(lastIndex);
  }
}

function readLog(stream: FlightReader, from: LogIndex, older: OlderEntries): LogImage {
  const base = readEntryId(stream);
  const terms = stream.list((): EntryId => readEntryId(stream));
  const newer = readEntries(stream, from, true);
  const handedIndex = stream.number();
  const persistedIndex = stream.number();
  const writes = stream.list(() => ({ number: stream.number(), lastIndex: stream.number() }));
  const entries = older.fill(base, terms, from, stream).concat(newer);
  let { term } = base;
  for (const entry of entries) {
    if (entry.term < term) throw malformed("the terms of the log decrease");
    ({ term } = entry);
  }
  return { base, from: base.index + 1, terms: [], entries, handedIndex, persistedIndex, writes };
}

function writeOutbox(stream: FlightWriter, { outbox }: NodeImage): void {
  for (const messages of [outbox.messages, outbox.messagesAfterPersist]) {
    stream.number(messages.length);
    for (const message of messages) writeMessage(stream, message);
  }
  stream.number(outbox.reads.length);
  for (const { readId, index } of outbox.reads) {
    stream.number(readId);
    stream.number(index);
  }
}

function writeSnapshot(stream: FlightWriter, snapshot: Snapshot | undefined): void {
  stream.flag(snapshot !== undefined);
  if (snapshot !== undefined) stream.prefixed(encodeSnapshot(snapshot));
}

function readSnapshot(stream: FlightReader): Snapshot | undefined {
  return stream.flag() ? decodeSnapshot(stream.bytes()) : undefined;
}

function writeHardState(stream: FlightWriter, { term, vote, commitIndex }: HardState): void {
  stream.number(term);
  stream.number(vote);
  stream.number(commitIndex);
}

function readHardState(stream: FlightReader): HardState {
  return { term: stream.number(), vote: stream.number(), commitIndex: stream.number() };
}

function writeHandover(stream: FlightWriter, { madeNumber, pending }: HandoverImage): void {
  stream.number(madeNumber);
  stream.number(pending.length);
  for (const { number, lastNumber, hardState } of pending) {
    stream.number(number);
    stream.number(lastNumber);
    stream.flag(hardState !== undefined);
    if (hardState !== undefined) writeHardState(stream, hardState);
  }
}

function readHandover(stream: FlightReader): HandoverImage {
  const madeNumber = stream.number();
  const pending = stream.list(() => ({
    number: stream.number(),
    lastNumber: stream.number(),
    hardState: stream.flag() ? readHardState(stream) : undefined,
  }));
  return { madeNumber, pending };
}
