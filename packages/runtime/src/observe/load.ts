import type { LoadSample } from "../api/group-update.ts";
import type { ReplicaObserver } from "../api/replica-observer.ts";
import { Durations } from "../time/durations.ts";

/** How many seconds of load are kept. */
export const sampleCountMax = 300;

/** A second in the ring: its number, the count, and the median and the longest of writes and of syncs. */
const slotLength = 6;

/** An observer that adds to the ring of `load`, whenever there is one. `other` is told everything as well. */
export function loadObserver(
  load: () => LoadRing | undefined,
  other: ReplicaObserver = {},
): ReplicaObserver {
  return {
    ...(other.onCommitted && { onCommitted: other.onCommitted.bind(other) }),
    onPersisted: (batch) => {
      load()?.addSync(batch.ms);
      return other.onPersisted?.(batch);
    },
    onApplied: (batch) => {
      load()?.countApplied(batch.entryCount - (batch.backlogCount ?? 0));
      return other.onApplied?.(batch);
    },
    onProposal: (stages) => {
      const { queuedMs, persistedMs, committedMs, appliedMs } = stages;
      load()?.addWrite(queuedMs + persistedMs + committedMs + appliedMs);
      return other.onProposal?.(stages);
    },
  };
}

/** The load of a replica in each of the last seconds. It has no timer, and does not grow. */
export class LoadRing {
  readonly #now: () => number;
  readonly #firstSecond: number;
  readonly #slots = new Float64Array(sampleCountMax * slotLength).fill(Number.NaN);
  /** The second that is being measured. It is not in the ring yet. */
  #second: number;
  #appliedCount = 0;
  #writes = new Durations();
  #syncs = new Durations();

  /** `now` gives milliseconds of at least 0, and never goes back. */
  constructor(now: () => number) {
    this.#now = now;
    this.#second = Math.floor(now() / 1000);
    this.#firstSecond = this.#second;
  }

  countApplied(entryCount: number): void {
    this.#turn();
    this.#appliedCount += entryCount;
  }

  addWrite(ms: number): void {
    this.#turn();
    this.#writes.add(ms);
  }

  addSync(ms: number): void {
    this.#turn();
    this.#syncs.add(ms);
  }

  /** The seconds that began at `fromMs` or later, and are over; oldest first. */
  since(fromMs: number): LoadSample[] {
    this.#turn();
    const oldest = Math.max(this.#firstSecond, this.#second - sampleCountMax);
    const samples: LoadSample[] = [];
    for (let second = Math.max(oldest, Math.ceil(fromMs / 1000)); second < this.#second; second++) {
      samples.push(this.#sampleOf(second));
    }
    return samples;
  }

  #sampleOf(second: number): LoadSample {
    const atMs = second * 1000;
    const offset = offsetOf(second);
    if (this.#slots[offset] !== second) return { atMs, appliedCount: 0 };
    const [appliedCount = 0, writeMs, writeMsMax, syncMs, syncMsMax] = Array.from(
      this.#slots.subarray(offset + 1, offset + slotLength),
      (value) => (Number.isNaN(value) ? undefined : Math.round(value * 1000) / 1000),
    );
    return { atMs, appliedCount, writeMs, writeMsMax, syncMs, syncMsMax };
  }

  /** Puts the second that was being measured into the ring, if it is over. */
  #turn(): void {
    const second = Math.floor(this.#now() / 1000);
    if (second === this.#second) return;
    this.#slots.set(
      [this.#second, this.#appliedCount, ...summaryOf(this.#writes), ...summaryOf(this.#syncs)],
      offsetOf(this.#second),
    );
    this.#second = second;
    this.#appliedCount = 0;
    this.#writes = new Durations();
    this.#syncs = new Durations();
  }
}

function offsetOf(second: number): number {
  return (second % sampleCountMax) * slotLength;
}

/** The median and the longest of `durations`, both NaN if there are none. */
function summaryOf(durations: Durations): readonly [number, number] {
  return [durations.quantile(0.5), durations.longest];
}
