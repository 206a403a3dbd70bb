/** Whether `a` and `b` hold the same bytes. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let offset = 0; offset < a.length; offset++) if (a[offset] !== b[offset]) return false;
  return true;
}

/** A view of exactly `bytes`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** V8 keeps the bytes of a new array of up to this length in its heap, until somebody makes a view of them. */
const inHeapBytesMax = 64;

/** A view of a part of `bytes`, or a copy if they are so short that a view would cost several times as much. */
export function partOf(bytes: Uint8Array, start: number, end: number = bytes.length): Uint8Array {
  if (bytes.length > inHeapBytesMax) {
    return new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);
  }
  const part = new Uint8Array(end - start);
  for (let offset = start; offset < end; offset++) part[offset - start] = bytes[offset] ?? 0;
  return part;
}

/** A copy of all `chunks`, one after the other. */
export function joinChunks(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return bytes;
}
