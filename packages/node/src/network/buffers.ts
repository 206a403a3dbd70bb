import type { BufferPort } from "@quorate/runtime";
import { type Frame, frameHeaderBytes } from "@quorate/wire";
import { isBun, isDeno } from "../system/host.ts";
import { SendQueue } from "./send-queue.ts";

/** From this length on, freeing a buffer costs less than leaving it to the garbage collector. */
const bufferBytesMin = 4096;

/**
 * `ArrayBuffer.prototype.transfer`, which Node.js 20 lacks. Only of Node.js is it known that a socket reads
 * each chunk into a buffer of its own.
 */
const transfer: unknown =
  isBun() || isDeno() ? undefined : Reflect.get(ArrayBuffer.prototype, "transfer");

/**
 * How much of its buffer a chunk must fill to be the only one in it. Node.js 24 and 26 leave up to a quarter
 * unused, and a later version might read into that part.
 */
const filledMin = Number.parseInt(process.versions.node, 10) <= 26 ? 3 / 4 : 1;

/** Returns the port for a replica whose disk and network this package created, if buffers can be freed. */
export function nodeBuffers(): BufferPort | undefined {
  if (transfer === undefined) return undefined;
  return {
    bufferBytesMin,
    // The core copies shorter commands, so their buffers die young.
    commandBytesMin: 512,
    isAlone: ({ length, buffer }) => buffer.byteLength - length <= frameHeaderBytes,
    unsent: () => SendQueue.unsentBuffers(),
    free,
  };
}

/** Frees a chunk from a socket if a `FrameReader` has copied all of it, and has returned `frames`. */
export function freeIfCopied(chunk: Uint8Array, frames: readonly Frame[]): void {
  if (transfer === undefined || chunk.length < bufferBytesMin) return;
  const { buffer } = chunk;
  if (chunk.byteOffset > 0 || chunk.length < filledMin * buffer.byteLength) return;
  if (frames.every(({ payload }) => payload.buffer !== buffer)) free(buffer);
}

/** Returns the memory to the allocator at once. A view that is left has no bytes, and never another's. */
function free(buffer: ArrayBufferLike): void {
  try {
    if (typeof transfer === "function") Reflect.apply(transfer, buffer, [0]);
  } catch {
    // Some buffers cannot be detached. The garbage collector frees those.
  }
}
