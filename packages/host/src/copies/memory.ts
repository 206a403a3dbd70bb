import { assert } from "@quorate/core";
import { countedCacheBytes } from "@quorate/runtime";
import type { GroupLimits } from "../api/host.ts";

const kibi = 1024;
const mebi = 1024 * kibi;

/** The limits in which a copy differs from a replica by default, since a host has thousands of copies. */
export const copyDefaults: GroupLimits = {
  flightRecorderBytes: 0,
  snapshotTailCount: 500,
  snapshotTailBytes: 128 * kibi,
  leadsAlone: true,
};

/** How much the logs of all copies may take before they are compacted early: a part of all, and at most. */
const logShare = 1 / 8;
const logBytesMax = 256 * mebi;
/** By how much a log grows at least before that, in bytes. */
const growthBytesMin = 64 * kibi;

/** What one copy tells of its memory. */
export interface MemoryShare {
  readonly onUse: (stateBytes: number, logBytes: number, cacheBytes?: number) => void;
  end(): void;
}

/** The memory of all copies on a host. It is counted as the copies work, so idle ones cost nothing. */
export class SharedMemory {
  readonly #bytesMax: number;
  #stateBytes = 0;
  #logBytes = 0;
  /** The part of the states that is in caches. */
  #cacheBytes = 0;
  #count = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isFull(): boolean {
    const excess = this.#cacheBytes - countedCacheBytes(this.#cacheBytes, this.#bytesMax);
    return this.#stateBytes - excess + this.#logBytes > this.#bytesMax;
  }

  /** Counts one more copy. `compact` is called when it has more than its part of logs that take too much. */
  share(compact: () => void): MemoryShare {
    const budget = Math.min(logBytesMax, this.#bytesMax * logShare);
    let [state, log, cache, compacted, hasEnded] = [0, 0, 0, 0, false];
    const onUse = (stateBytes: number, logBytes: number, cacheBytes = 0): void => {
      if (hasEnded) return;
      this.#stateBytes += stateBytes - state;
      this.#logBytes += logBytes - log;
      this.#cacheBytes += cacheBytes - cache;
      cache = cacheBytes;
      [state, log, compacted] = [stateBytes, logBytes, Math.min(compacted, logBytes)];
      if (this.#logBytes <= budget) return;
      // A snapshot of a large state is not worth a few entries.
      if (log - compacted < Math.max(budget / this.#count, growthBytesMin, state / 4)) return;
      assert(this.#count > 0, "a copy that uses memory is counted");
      compacted = log;
      compact();
    };
    this.#count += 1;
    return {
      onUse,
      end: () => {
        assert(!hasEnded, "a share ends once");
        onUse(0, 0);
        hasEnded = true;
        this.#count -= 1;
      },
    };
  }
}
