import { randomFillSync } from "node:crypto";
import type { Entry, MemorySnapshots, StateMachine } from "quorate";

const nothing = new Uint8Array(0);
const chunkBytes = 1 << 20;

/**
 * Counts commands, and has a state of a given length that cannot be compressed, and that is never in memory:
 * its bytes are generated while they are read.
 */
export class BulkState implements StateMachine<undefined, number> {
  readonly snapshots: MemorySnapshots;
  readonly #noise = randomFillSync(new Uint8Array(chunkBytes));
  #count = 0;

  constructor(bytes: number) {
    this.snapshots = { kind: "memory", save: () => bulk(this.#noise, bytes), restore: passOver };
  }

  apply(entries: readonly Entry[]): Uint8Array[] {
    this.#count += entries.length;
    return entries.map(() => nothing);
  }

  query(): number {
    return this.#count;
  }
}

/** Generates `bytes` bytes: chunks of `noise`, each with a different number, so that all are different. */
export function* bulk(noise: Uint8Array, bytes: number): Generator<Uint8Array, void> {
  for (let done = 0; done < bytes; done += noise.length) {
    const chunk = noise.slice(0, bytes - done);
    if (chunk.length >= 8) new DataView(chunk.buffer).setFloat64(0, done);
    yield chunk;
  }
}

async function passOver(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  let bytes = 0;
  for await (const chunk of chunks) bytes += chunk.length;
  if (bytes === 0) throw new Error("a bulk state was restored from nothing");
}
