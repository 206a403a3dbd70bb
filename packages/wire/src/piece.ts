// The frames in which large frames travel. See section 14 of `FORMAT.md`.
import { bytesOf, encodeFrame, type Frame } from "./frame.ts";
import { malformed, ProtoReader, varintBytes, writeField } from "./protobuf.ts";
import { decodeRecord, encodeRecord } from "./record.ts";

/** The largest frame that may travel in pieces, in bytes. */
export const splitFrameBytesMax: number = 64 * 1024 * 1024;

/**
 * How pieces and receipts travel: in frames of their own types, or inside `raft` frames, for a network that
 * may not know those types.
 */
export type PieceForm = "own-frames" | "raft-frames";

/** A part of a stream of frames. */
export interface Piece {
  readonly streamId: number;
  /** Counts the pieces of the stream, from 1. */
  readonly number: number;
  /** Empty if the piece only asks for a receipt. */
  readonly data: Uint8Array;
}

/** The answer to the piece with `number`. */
export interface PieceReceipt {
  readonly streamId: number;
  readonly number: number;
  /** How many pieces of the stream have arrived without a gap. */
  readonly received: number;
}

const tagData = 0x1a;

/** The fields of `MessageBatch` that hold a piece or a receipt. */
const batchTags = { piece: 0x1a, "piece-receipt": 0x22 } as const;

/** Returns the frame of a piece whose data is `chunks` in a row. The chunks are not copied. */
export function framePiece(
  streamId: number,
  number: number,
  chunks: readonly Uint8Array[],
  form: PieceForm = "own-frames",
): Uint8Array[] {
  const head = encodeRecord([streamId, number]);
  const payload = bytesOf(chunks) === 0 ? head : [...head, ...fieldOf(tagData, chunks)];
  return frameIn(form, "piece", payload);
}

/** Decodes the payload of a `piece` frame, of which the data is a view. Throws `malformed`. */
export function decodePiece(payload: Uint8Array): Piece {
  const fields = decodeRecord(payload, ["number", "number", "bytes"]);
  const [streamId = 0, number = 0, data = new Uint8Array(0)] = fields;
  if (streamId === 0 || number === 0) throw malformed("a piece lacks its stream or its number");
  return { streamId, number, data };
}

/** Returns the frame of a receipt. */
export function framePieceReceipt(
  { streamId, number, received }: PieceReceipt,
  form: PieceForm = "own-frames",
): Uint8Array[] {
  return frameIn(form, "piece-receipt", encodeRecord([streamId, number, received]));
}

/** Decodes the payload of a `piece-receipt` frame. Throws `malformed`. */
export function decodePieceReceipt(payload: Uint8Array): PieceReceipt {
  const fields = decodeRecord(payload, ["number", "number", "number"]);
  const [streamId = 0, number = 0, received = 0] = fields;
  if (streamId === 0 || number === 0) throw malformed("a receipt names no piece");
  return { streamId, number, received };
}

/**
 * Returns the piece or receipt that the `raft` frame with `payload` carries, as a frame of its own type, or
 * undefined if it carries neither. The result is a view of the payload. Throws `malformed`.
 */
export function decodeWrappedPiece(payload: Uint8Array): Frame | undefined {
  const tag = payload[0];
  if (tag !== batchTags.piece && tag !== batchTags["piece-receipt"]) return undefined;
  const reader = new ProtoReader(payload);
  reader.tag();
  return { type: tag === batchTags.piece ? "piece" : "piece-receipt", payload: reader.bytes() };
}

function frameIn(
  form: PieceForm,
  type: keyof typeof batchTags,
  payload: readonly Uint8Array[],
): Uint8Array[] {
  if (form === "own-frames") return encodeFrame(type, payload);
  return encodeFrame("raft", fieldOf(batchTags[type], payload));
}

/** Returns the field with `tag` whose bytes are `chunks` in a row. The chunks are not copied. */
function fieldOf(tag: number, chunks: readonly Uint8Array[]): Uint8Array[] {
  const bytes = bytesOf(chunks);
  const prefix = new Uint8Array(1 + varintBytes(bytes));
  writeField(prefix, 0, tag, bytes);
  return [prefix, ...chunks];
}
