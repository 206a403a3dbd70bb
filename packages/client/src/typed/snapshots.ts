/**
 * A value that changes, as React's `useSyncExternalStore` takes it. It is also a store of Svelte. Both functions
 * work without their object.
 */
export interface Subscribable<Snapshot> {
  /** Calls `listener` at once, and after each change, until the returned function is called. */
  readonly subscribe: (listener: (snapshot: Snapshot) => void) => () => void;
  /** Returns the same object until something changes. */
  readonly getSnapshot: () => Snapshot;
}

/** What `liveStatus` tells about a client. */
export interface LiveStatus {
  /** False while any live query of the client has fallen behind or has failed. One that is starting does not count. */
  readonly isCurrent: boolean;
}

/** The latest snapshot of something, and those who listen to it. */
export class Snapshots<Snapshot extends object> implements Subscribable<Snapshot> {
  readonly #listeners = new Set<() => void>();
  readonly #start: (() => () => void) | undefined;
  #stop: (() => void) | undefined;
  #snapshot: Snapshot;

  /** `start` is called for the first listener, and its result when the last has left. */
  constructor(first: Snapshot, start?: () => () => void) {
    this.#snapshot = first;
    this.#start = start;
  }

  readonly getSnapshot = (): Snapshot => this.#snapshot;

  readonly subscribe = (listener: (snapshot: Snapshot) => void): (() => void) => {
    let told = this.#snapshot;
    const tell = (): void => {
      if (this.#listeners.has(tell) && told !== this.#snapshot) listener((told = this.#snapshot));
    };
    listener(told);
    if (this.#listeners.add(tell).size === 1) this.#stop = this.#start?.();
    return () => {
      if (this.#listeners.delete(tell) && this.#listeners.size === 0) this.#stop?.();
    };
  };

  /** Makes a new snapshot, if `changes` differ from the present one. */
  update(changes: Partial<Snapshot>): void {
    const isSame = ([name, value]: [string, unknown]): boolean =>
      Object.is(Reflect.get(this.#snapshot, name), value);
    if (Object.entries(changes).every(isSame)) return;
    this.#snapshot = { ...this.#snapshot, ...changes };
    // A listener that throws, or starts and ends queries, must not disturb the code that reads a stream.
    for (const tell of this.#listeners) queueMicrotask(tell);
  }
}
