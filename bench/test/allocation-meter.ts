import { type HeapProfiler, Session } from "node:inspector";

/** Allocations on the JavaScript heap. */
export interface Allocations {
  /** The number of objects; objects that the compiler allocates together count as one. */
  readonly objects: number;
  /** Without the contents of array buffers, which are not on this heap. */
  readonly bytes: number;
}

/**
 * Counts everything that this thread allocates on its JavaScript heap, including garbage: V8's sampling
 * profiler samples every allocation if its interval is one byte. This makes allocations slow, so nothing can
 * be timed at the same time, and it stores a record for each, so it can handle only some millions.
 */
export class AllocationMeter {
  readonly #session = new Session();

  /** Starts to count. */
  constructor() {
    this.#session.connect();
    // Without these, V8 omits everything that a garbage collection has freed.
    const included = {
      includeObjectsCollectedByMajorGC: true,
      includeObjectsCollectedByMinorGC: true,
    };
    this.#session.post("HeapProfiler.startSampling", { samplingInterval: 1, ...included }, onError);
  }

  /** Stops counting, and returns the result. */
  stop(): Allocations {
    let allocations: Allocations | undefined;
    // Commands to the same thread are completed, including the answer, before `post` returns.
    this.#session.post("HeapProfiler.stopSampling", (error, { profile }) => {
      onError(error);
      const sizes = sampleSizes(profile);
      allocations = { objects: sizes.length, bytes: sizes.reduce((sum, size) => sum + size, 0) };
    });
    this.#session.disconnect();
    if (allocations === undefined) throw new Error("the profiler did not answer at once");
    return allocations;
  }
}

function onError(error: Error | null): void {
  if (error !== null) throw error;
}

/** The size of each sample in `profile`: V8 provides them, although they are missing in the types. */
function sampleSizes(profile: HeapProfiler.SamplingHeapProfile): readonly number[] {
  const samples: unknown = Reflect.get(profile, "samples");
  if (!Array.isArray(samples)) throw new Error("the heap profile holds no samples");
  return samples.map(({ size }: { size?: unknown }) => {
    if (typeof size !== "number") throw new Error("a sample of the heap profile has no size");
    return size;
  });
}
