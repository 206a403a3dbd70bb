// A *piece* is a fragment of a large frame, and a *receipt* acknowledges it. See section 14 of `FORMAT.md`.
import { decodeCall } from "./call.ts";
import { bytesOf, encodeFrame, type Frame } from "./frame.ts";
import { malformed, varintBytes, writeField } from "./protobuf.ts";
import { decodeRecord, encodeRecord } from "./record.ts";

/** The largest frame that may travel in pieces, in bytes. */
export const splitFrameBytesMax: number = 64 * 1024 * 1024;

/**
 * How pieces and receipts travel: in frames of their own types, or as calls, for a network that may not know
 * those types. Such a network may decode any frame, but the payload of a call means nothing to it.
 */
export type PieceForm = "own-frames" | "calls";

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

/** The field `payload` of a `Call`. */
const tagCallPayload = 0x12;

/** The methods of the calls that hold a piece or a receipt. A replica numbers its own methods from 1. */
const pieceMethods = { piece: 126, "piece-receipt": 127 } as const;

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
 * Returns the piece or receipt that the `call` frame with the payload `call` carries, as a frame of its own
 * type, or undefined if it carries neither. The result is a view of `call`. Throws `malformed`.
 */
export function decodeWrappedPiece(call: Uint8Array): Frame | undefined {
  const { method, payload } = decodeCall(call);
  if (method === pieceMethods.piece) return { type: "piece", payload };
  return method === pieceMethods["piece-receipt"] ? { type: "piece-receipt", payload } : undefined;
}

function frameIn(
  form: PieceForm,
  type: keyof typeof pieceMethods,
  payload: readonly Uint8Array[],
): Uint8Array[] {
  if (form === "own-frames") return encodeFrame(type, payload);
  // `encodeCall` would need the payload in one chunk. Nobody waits for an answer, so the timeout is the least.
  const timeoutAndMethod = encodeRecord([undefined, undefined, 1, pieceMethods[type]]);
  return encodeFrame("call", [...fieldOf(tagCallPayload, payload), ...timeoutAndMethod]);
}

/** Returns the field with `tag` whose bytes are `chunks` in a row. The chunks are not copied. */
function fieldOf(tag: number, chunks: readonly Uint8Array[]): Uint8Array[] {
  const bytes = bytesOf(chunks);
  const prefix = new Uint8Array(1 + varintBytes(bytes));
  writeField(prefix, 0, tag, bytes);
  return [prefix, ...chunks];
}
