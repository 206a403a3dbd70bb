// A frame that would hold up the others of its link travels in pieces.
import { joinChunks } from "@quorate/core";
import { ChunkQueue } from "@quorate/wire";
import type { Parcel, Piece } from "./bundle.ts";

/** The size of the largest piece, in bytes. */
export const pieceBytes: number = 64 * 1024;

/** The largest payload that a link carries, in bytes: no network takes a larger frame. */
export const payloadBytesMax: number = 1024 * 1024 * 1024;

/** Pieces of this many frames are kept. Frames are split one at a time, but the network may reorder. */
const partialCountMax = 2;

/**
 * The pieces of `parcel`, which is the frame numbered `whole`. Nothing is copied. A small window gets smaller
 * pieces, since the last piece overdraws it, and heartbeats wait behind that too.
 */
export function split(parcel: Parcel, whole: number, windowBytes: number = Infinity): Parcel[] {
  const { route, type } = parcel;
  const isHalved = windowBytes < 4 * pieceBytes && parcel.bytes <= payloadBytesMax / 2;
  const bytesMax = isHalved ? pieceBytes / 2 : pieceBytes;
  const count = Math.ceil(parcel.bytes / bytesMax);
  const rest = new ChunkQueue(parcel.chunks);
  rest.take([], parcel.skippedBytes);
  return Array.from({ length: count }, (_, index) => {
    const chunks: Uint8Array[] = [];
    const bytes = rest.take(chunks, bytesMax);
    return { route, type, piece: { whole, index, count }, chunks, skippedBytes: 0, bytes };
  });
}

/** Puts pieces together again. If one piece is lost, its whole frame is lost. */
export class Assembly {
  readonly #partial = new Map<number, Map<number, Uint8Array>>();

  /** Takes one piece. Returns the payload of its frame, if that is complete now. */
  add({ whole, index, count }: Piece, bytes: Uint8Array): Uint8Array | undefined {
    if (bytes.length > pieceBytes || count > payloadBytesMax / pieceBytes) return undefined;
    const pieces = this.#partial.get(whole) ?? new Map<number, Uint8Array>();
    this.#partial.set(whole, pieces.set(index, bytes));
    if (pieces.size < count) {
      const isCrowded = this.#partial.size > partialCountMax;
      if (isCrowded) this.#partial.delete(Math.min(...this.#partial.keys()));
      return undefined;
    }
    this.#partial.delete(whole);
    return joinChunks([...pieces].toSorted(([a], [b]) => a - b).map(([, piece]) => piece));
  }
}
