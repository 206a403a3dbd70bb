import { GCProfiler } from "node:v8";

/**
 * Counts the bytes of array buffers that this process allocates, including garbage. This works only as long
 * as no garbage is collected, so the process needs `collectionFlags`.
 */
export class BufferMeter {
  readonly #collections = new GCProfiler();
  readonly #before: number;

  /** Starts to count. */
  constructor() {
    if (globalThis.gc === undefined) throw new Error("node was started without --expose-gc");
    // What the first collection frees is subtracted only when the next one starts.
    globalThis.gc();
    globalThis.gc();
    this.#collections.start();
    this.#before = process.memoryUsage().arrayBuffers;
  }

  /** Stops counting, and returns the result. Throws if there was a garbage collection. */
  stop(): number {
    const bytes = process.memoryUsage().arrayBuffers - this.#before;
    const { length } = this.#collections.stop().statistics;
    if (length > 0) {
      throw new Error(`${length} collections fell into the count: count less at once`);
    }
    return bytes;
  }
}

/** With these flags, Node.js collects no garbage for a while, unless it is told to. */
export const collectionFlags: readonly string[] = [
  "--expose-gc",
  "--min-semi-space-size=256",
  "--max-semi-space-size=256",
  // Otherwise V8 collects by the clock, so a count that takes long on a busy machine would fail.
  "--no-memory-reducer",
];
