// The record of the buffers that Quorate has allocated for frames and commands. Only these may be freed.
// A view does not show who else uses its buffer: a socket's chunk can fill one that Node.js still holds.
import { hastenYoungCollection } from "./young-collections.ts";

/** From this length on, freeing a buffer costs less than leaving it to the garbage collector. */
export const ownBufferBytesMin = 4096;

const own = new WeakSet<ArrayBufferLike>();

/** Returns `length` zeros in a new buffer, which is recorded if it is worth freeing. */
export function allocateOwn(length: number): Uint8Array {
  hastenYoungCollection(length);
  const bytes = new Uint8Array(length);
  if (length >= ownBufferBytesMin) own.add(bytes.buffer);
  return bytes;
}

/** Whether `allocateOwn` has recorded `buffer`. */
export function isOwnBuffer(buffer: ArrayBufferLike): buffer is ArrayBuffer {
  return own.has(buffer);
}
