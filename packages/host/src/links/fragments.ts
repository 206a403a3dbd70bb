// A large frame would block all other groups on its link, so it travels in fragments. This file has their
// limits, and reassembles them. As in IP, fragments are not retransmitted.
import { joinChunks } from "@quorate/core";
import type { Fragment } from "./bundle.ts";

/** The size of the largest fragment, in bytes. It is part of the format. */
export const fragmentBytes: number = 64 * 1024;

/** The largest payload that a link carries, in bytes: no network takes a larger frame. */
export const payloadBytesMax: number = 1024 * 1024 * 1024;

/** How many incomplete frames are kept. A sender fragments one frame at a time, but the network may reorder. */
const partialCountMax = 2;

/** Reassembles frames from their fragments. If one fragment is lost, its whole frame is lost. */
export class Reassembly {
  readonly #partial = new Map<number, Map<number, Uint8Array>>();

  /** Takes one fragment. Returns the payload of its frame, if that is complete now. */
  add({ whole, index, count }: Fragment, bytes: Uint8Array): Uint8Array | undefined {
    if (bytes.length > fragmentBytes || count > payloadBytesMax / fragmentBytes) return undefined;
    const fragments = this.#partial.get(whole) ?? new Map<number, Uint8Array>();
    this.#partial.set(whole, fragments.set(index, bytes));
    if (fragments.size < count) {
      const isCrowded = this.#partial.size > partialCountMax;
      if (isCrowded) this.#partial.delete(Math.min(...this.#partial.keys()));
      return undefined;
    }
    this.#partial.delete(whole);
    return joinChunks([...fragments].toSorted(([a], [b]) => a - b).map(([, fragment]) => fragment));
  }
}
