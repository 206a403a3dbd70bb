// The frames in which large frames travel. See section 14 of `FORMAT.md`.
import { bytesOf, encodeFrame } from "./frame.ts";
import { malformed, varintBytes, writeField } from "./protobuf.ts";
import { decodeRecord, encodeRecord } from "./record.ts";

/** The largest frame that may travel in pieces, in bytes. */
export const splitFrameBytesMax: number = 64 * 1024 * 1024;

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

/** Returns the frame of a piece whose data is `chunks` in a row. The chunks are not copied. */
export function framePiece(
  streamId: number,
  number: number,
  chunks: readonly Uint8Array[],
): Uint8Array[] {
  const head = encodeRecord([streamId, number]);
  const bytes = bytesOf(chunks);
  if (bytes === 0) return encodeFrame("piece", head);
  const prefix = new Uint8Array(1 + varintBytes(bytes));
  writeField(prefix, 0, tagData, bytes);
  return encodeFrame("piece", [...head, prefix, ...chunks]);
}

/** Decodes the payload of a `piece` frame, of which the data is a view. Throws `malformed`. */
export function decodePiece(payload: Uint8Array): Piece {
  const fields = decodeRecord(payload, ["number", "number", "bytes"]);
  const [streamId = 0, number = 0, data = new Uint8Array(0)] = fields;
  if (streamId === 0 || number === 0) throw malformed("a piece lacks its stream or its number");
  return { streamId, number, data };
}

/** Returns the frame of a receipt. */
export function framePieceReceipt({ streamId, number, received }: PieceReceipt): Uint8Array[] {
  return encodeFrame("piece-receipt", encodeRecord([streamId, number, received]));
}

/** Decodes the payload of a `piece-receipt` frame. Throws `malformed`. */
export function decodePieceReceipt(payload: Uint8Array): PieceReceipt {
  const fields = decodeRecord(payload, ["number", "number", "number"]);
  const [streamId = 0, number = 0, received = 0] = fields;
  if (streamId === 0 || number === 0) throw malformed("a receipt names no piece");
  return { streamId, number, received };
}
