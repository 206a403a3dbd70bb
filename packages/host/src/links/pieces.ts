// A frame that would hold up the others of its link travels in pieces.
import { joinChunks } from "@quorate/core";
import type { Piece } from "./bundle.ts";

/** The size of the largest piece, in bytes. */
export const pieceBytes: number = 64 * 1024;

/** The largest payload that a link carries, in bytes: no network takes a larger frame. */
export const payloadBytesMax: number = 1024 * 1024 * 1024;

/** Pieces of this many frames are kept. Frames are split one at a time, but the network may reorder. */
const partialCountMax = 2;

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
