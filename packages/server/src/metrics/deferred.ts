/** How many values may wait for their metric. */
const waitingCountMax = 256;

/** Adds a value to a metric. */
export type RecordValue = (value: number) => void;

/**
 * Keeps values until their metric is read, or there are many. One at a time, between the system calls of a
 * lone write, prom-client takes several times as long for each as in a loop.
 */
export class DeferredValues {
  readonly #flushes: (() => void)[] = [];

  /** Passes on all that waits. */
  readonly collect = (): void => {
    for (const flush of this.#flushes) flush();
  };

  /** Returns a function that does the same as `record`, later. */
  defer(record: RecordValue): RecordValue {
    const values = new Float64Array(waitingCountMax);
    let count = 0;
    const flush = (): void => {
      const waiting = values.subarray(0, count);
      count = 0;
      for (const value of waiting) record(value);
    };
    this.#flushes.push(flush);
    return (value) => {
      values[count++] = value;
      if (count === waitingCountMax) flush();
    };
  }
}
