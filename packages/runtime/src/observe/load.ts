import type { LoadSample } from "../api/group-update.ts";
import type { ReplicaObserver } from "../api/replica-observer.ts";

/** How many seconds of load are kept. */
export const sampleCountMax = 300;

/** How many durations of one second are kept for their median. */
const durationCountMax = 256;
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
      load()?.countApplied(batch.entryCount);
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
  readonly #writes = new Durations();
  readonly #syncs = new Durations();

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
      [this.#second, this.#appliedCount, ...this.#writes.take(), ...this.#syncs.take()],
      offsetOf(this.#second),
    );
    this.#second = second;
    this.#appliedCount = 0;
  }
}

function offsetOf(second: number): number {
  return (second % sampleCountMax) * slotLength;
}

/** The durations of one second. Of many, it keeps every second one, then every fourth, and so on. */
class Durations {
  readonly #kept = new Float64Array(durationCountMax);
  #keptCount = 0;
  #count = 0;
  #stride = 1;
  #longest = 0;

  add(ms: number): void {
    if (ms > this.#longest) this.#longest = ms;
    if (this.#count++ % this.#stride !== 0) return;
    if (this.#keptCount === durationCountMax) {
      this.#keptCount /= 2;
      this.#stride *= 2;
      for (let at = 1; at < this.#keptCount; at++) this.#kept[at] = this.#kept[2 * at] ?? 0;
    }
    this.#kept[this.#keptCount++] = ms;
  }

  /** The median and the longest, both NaN if there were none. Begins anew. */
  take(): readonly [number, number] {
    const median = this.#kept.subarray(0, this.#keptCount).sort()[(this.#keptCount - 1) >> 1];
    const longest = this.#longest;
    this.#keptCount = 0;
    this.#count = 0;
    this.#stride = 1;
    this.#longest = 0;
    return median === undefined ? [Number.NaN, Number.NaN] : [median, longest];
  }
}
