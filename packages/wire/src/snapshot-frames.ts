import {
  type ErrorCode,
  isErrorCode,
  isSafe,
  none,
  RaftError,
  shown,
  type Snapshot,
  snapshotFlaw,
  type Term,
  termMax,
} from "@quorate/core";
import { errorCodeBytesMax, errorMessageBytesMax } from "./handshake.ts";
import { malformed } from "./protobuf.ts";
import { decodeRecord, encodeRecord, textField } from "./record.ts";
import { decodeSnapshot, encodeSnapshot } from "./snapshot.ts";
import { encodeUtf8 } from "./utf8.ts";

/** How long the id of a snapshot is, in bytes. */
export const snapshotIdBytes = 16;

/** The largest CRC-32C. */
const checksumMax = 0xffff_ffff;

/** Starts streaming a snapshot, or resumes it after the connection broke. */
export interface SnapshotOffer {
  /** The sender's id for this stream, repeated in chunks and receipts. At least 1. */
  readonly streamId: number;
  /**
   * The `snapshotIdBytes` bytes that were drawn when the snapshot was taken. The same id means the
   * same content, byte for byte, so a receiver that has part of the content needs only the rest.
   */
  readonly snapshotId: Uint8Array;
  /** The term that the sender leads. At least 1, at most `termMax`. */
  readonly term: Term;
  /**
   * The last entry that the content covers, and the configuration at that entry. The entry's term
   * is at most the sender's.
   */
  readonly snapshot: Snapshot;
  /** The member table as of the snapshot: see `decodeMembers`. Not interpreted here. */
  readonly members: Uint8Array;
  /** How long the content is, in bytes; 0 if it is not known beforehand. */
  readonly bytes: number;
}

/** A chunk of the content of a snapshot. */
export type SnapshotChunk = SnapshotMiddle | SnapshotEnd;

/** A chunk of a snapshot's content that is not the last. */
export interface SnapshotMiddle {
  readonly streamId: number;
  /** Where the chunk begins in the content, in bytes. */
  readonly offset: number;
  /** The bytes of the chunk, at least one. */
  readonly data: Uint8Array;
  readonly last: false;
}

/** The chunk that completes the content. */
export interface SnapshotEnd {
  readonly streamId: number;
  /** Where the chunk begins in the content, in bytes. */
  readonly offset: number;
  /** The bytes of the chunk, which may be empty. */
  readonly data: Uint8Array;
  readonly last: true;
  /** The CRC-32C of the whole content, from its first byte: see `crc32c`. */
  readonly checksum: number;
}

/** How far a receiver has got with a stream. Answers the offer, and then chunks. */
export type SnapshotReceipt = SnapshotProgress | SnapshotRefusal;

/**
 * Says that the receiver has `received` bytes. The state is `installed` if that is the whole
 * content, durable and verified.
 */
export interface SnapshotProgress {
  readonly streamId: number;
  /** How many bytes of the content the receiver has, from the first one on, without a hole. */
  readonly received: number;
  readonly state: "more" | "installed";
}

/** The receiver does not want the snapshot, or no longer does. Ends the stream. */
export interface SnapshotRefusal {
  readonly streamId: number;
  readonly received: number;
  readonly state: "refused";
  readonly code: ErrorCode;
  /** The reason for the refusal, for people. */
  readonly message: string;
}

/** The states' numbers on the wire are positions in this list. */
const receiptStates: readonly SnapshotReceipt["state"][] = ["more", "installed", "refused"];

/**
 * The payload of a `snapshot-offer` frame, as chunks. A large member table is not copied and must not
 * change. Throws `invalid_argument` if a field is out of its range.
 */
export function encodeSnapshotOffer(offer: SnapshotOffer): Uint8Array[] {
  refuseProblem(offerProblem(offer) ?? snapshotFlaw(offer.snapshot));
  return encodeRecord([
    offer.streamId,
    offer.snapshotId,
    offer.term,
    encodeSnapshot(offer.snapshot),
    offer.members,
    offer.bytes,
  ]);
}

/**
 * Decodes the `SnapshotOffer` in the payload of a frame. Its arrays are views of the payload.
 * Throws `malformed` if the bytes are invalid.
 */
export function decodeSnapshotOffer(payload: Uint8Array): SnapshotOffer {
  const fields = decodeRecord(payload, ["number", "bytes", "number", "bytes", "bytes", "number"]);
  const empty = new Uint8Array(0);
  const [streamId = 0, snapshotId = empty, term = 0, snapshot = empty, members = empty, bytes = 0] =
    fields;
  const decoded = decodeSnapshot(snapshot);
  const offer = { streamId, snapshotId, term, snapshot: decoded, members, bytes };
  const problem = offerProblem(offer);
  if (problem !== undefined) throw malformed(problem);
  return offer;
}

function offerProblem({
  streamId,
  snapshotId,
  term,
  snapshot,
  bytes,
}: SnapshotOffer): string | undefined {
  if (snapshotId.length !== snapshotIdBytes) {
    return `the id of a snapshot has ${snapshotIdBytes} bytes, not ${snapshotId.length}`;
  }
  if (!isSafe(term) || term === none || term > termMax) return `no leader has the term ${term}`;
  if (snapshot.index === none) return "a snapshot that is sent stands for an entry";
  if (snapshot.term > term) return "a snapshot is newer than the term of its sender";
  return isSafe(bytes) ? streamProblem(streamId) : "a snapshot has an impossible length";
}

function streamProblem(streamId: number): string | undefined {
  return isSafe(streamId) && streamId !== none ? undefined : `no stream has the id ${streamId}`;
}

/**
 * The payload of a `snapshot-chunk` frame, as chunks. Large data is not copied and must not change. Throws
 * `invalid_argument` if a field is out of its range, or if there is no data although more is to follow.
 */
export function encodeSnapshotChunk(chunk: SnapshotChunk): Uint8Array[] {
  refuseProblem(chunkProblem(chunk));
  const { streamId, offset, data, last } = chunk;
  return encodeRecord([streamId, offset, data, last ? chunk.checksum : undefined]);
}

/**
 * Decodes the `SnapshotChunk` in the payload of a frame. Its `data` is a view of the payload.
 * Throws `malformed` if the bytes are invalid.
 */
export function decodeSnapshotChunk(payload: Uint8Array): SnapshotChunk {
  const fields = decodeRecord(payload, ["number", "number", "bytes", "number"]);
  const [streamId = 0, offset = 0, data = new Uint8Array(0), checksum] = fields;
  const chunk: SnapshotChunk =
    checksum === undefined
      ? { streamId, offset, data, last: false }
      : { streamId, offset, data, last: true, checksum };
  const problem = chunkProblem(chunk);
  if (problem !== undefined) throw malformed(problem);
  return chunk;
}

function chunkProblem(chunk: SnapshotChunk): string | undefined {
  const { streamId, offset, data } = chunk;
  if (!isSafe(offset) || !isSafe(offset + data.length)) {
    return `${data.length} bytes of a snapshot cannot begin at ${offset}`;
  }
  if (!chunk.last) {
    return data.length > 0 ? streamProblem(streamId) : "a chunk in the middle is empty";
  }
  const { checksum } = chunk;
  if (!isSafe(checksum) || checksum > checksumMax) return `${checksum} is no CRC-32C`;
  return streamProblem(streamId);
}

/**
 * The payload of a `snapshot-receipt` frame, as chunks. A long message is cut to `errorMessageBytesMax`.
 * Throws `invalid_argument` if a field is out of its range.
 */
export function encodeSnapshotReceipt(receipt: SnapshotReceipt): Uint8Array[] {
  const { streamId, received, state } = receipt;
  refuseProblem(isSafe(received) ? streamProblem(streamId) : "received is out of range");
  const progress = [streamId, received, receiptStates.indexOf(state)];
  if (receipt.state !== "refused") return encodeRecord(progress);
  const code = encodeUtf8(receipt.code, errorCodeBytesMax);
  const message = encodeUtf8(receipt.message, errorMessageBytesMax);
  return encodeRecord([...progress, code, message]);
}

/**
 * The `SnapshotReceipt` in the payload of a frame. Throws `malformed`, also for a refusal without a
 * code that this version knows, and for a code without a refusal.
 */
export function decodeSnapshotReceipt(payload: Uint8Array): SnapshotReceipt {
  const fields = decodeRecord(payload, [
    "number",
    "number",
    "number",
    textField(errorCodeBytesMax),
    textField(errorMessageBytesMax),
  ]);
  const [streamId = 0, received = 0, stateNumber = 0, code, message = ""] = fields;
  const problem = streamProblem(streamId);
  if (problem !== undefined) throw malformed(problem);
  const state = receiptStates[stateNumber];
  if (state === undefined) throw malformed(`the state ${stateNumber} of a stream is unknown`);
  if (code === undefined) {
    if (state === "refused") throw malformed("a snapshot is refused without a code");
    return { streamId, received, state };
  }
  if (state !== "refused") throw malformed("a snapshot is not refused and has a code");
  if (!isErrorCode(code)) throw malformed(`the error code ${shown(code)} is unknown`);
  return { streamId, received, state, code, message };
}

function refuseProblem(problem: string | undefined): void {
  if (problem !== undefined) throw new RaftError("invalid_argument", problem);
}
