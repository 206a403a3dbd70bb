import { decodeFrame } from "@quorate/wire";
import type { BufferPort } from "../api/buffers.ts";

/**
 * Frees buffers of any length, and overwrites them, so that a test notices whoever still reads one. The
 * network must deliver each payload in a buffer of its own.
 */
export class OverwritingBuffers implements BufferPort {
  readonly bufferBytesMin = 0;
  readonly commandBytesMin = 0;
  freedCount = 0;
  /** Whether a freed buffer also loses its length, as in production. */
  detaches = false;
  readonly #held = new Set<readonly Uint8Array[]>();

  isAlone(payload: Uint8Array): boolean {
    return payload.length === payload.buffer.byteLength;
  }

  /**
   * Keeps the chunks of a frame by reference, as a socket does. The returned function reads them, and lets
   * go of them. It throws `malformed` if they have changed.
   */
  hold(chunks: readonly Uint8Array[]): () => void {
    // The same array may be sent to several peers.
    const own = chunks.slice();
    this.#held.add(own);
    return () => {
      if (this.#held.delete(own)) decodeFrame(own);
    };
  }

  unsent(): ReadonlySet<ArrayBufferLike> {
    const buffers = new Set<ArrayBufferLike>();
    for (const chunks of this.#held) for (const { buffer } of chunks) buffers.add(buffer);
    return buffers;
  }

  free(buffer: ArrayBufferLike): void {
    this.freedCount += 1;
    new Uint8Array(buffer).fill(0xdb);
    if (this.detaches && buffer instanceof ArrayBuffer) buffer.transfer(0);
  }
}
