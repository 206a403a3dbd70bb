/** The size of the header of a state, which contains the number of commands that it covers. */
const headBytes = 4;

/** The chunks of a state after `count` commands, preceded by a header with that number. */
export async function* withPosition(
  count: number,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const head = new Uint8Array(headBytes);
  new DataView(head.buffer).setUint32(0, count);
  yield head;
  yield* chunks;
}

/**
 * The chunks from `withPosition`, however they are split, without the header; `onPosition` receives its
 * number.
 */
export async function* withoutPosition(
  chunks: AsyncIterable<Uint8Array>,
  onPosition: (count: number) => void,
): AsyncGenerator<Uint8Array, void> {
  const head = new Uint8Array(headBytes);
  let taken = 0;
  for await (const chunk of chunks) {
    const part = chunk.subarray(0, headBytes - taken);
    head.set(part, taken);
    taken += part.length;
    if (part.length > 0 && taken === headBytes) onPosition(new DataView(head.buffer).getUint32(0));
    if (chunk.length > part.length) yield chunk.subarray(part.length);
  }
}
