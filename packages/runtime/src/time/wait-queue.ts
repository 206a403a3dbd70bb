import { RaftError } from "@quorate/core";

/** How many calls may wait in one queue. */
const waiterCountMax = 65_536;

interface Waiter {
  check(): void;
  reject(error: unknown): void;
}

/** A condition variable: the calls that wait in `Scope.until`, in the order of their arrival. */
export class WaitQueue {
  readonly #waiters = new Set<Waiter>();

  /** How many calls are waiting. */
  get count(): number {
    return this.#waiters.size;
  }

  /** Adds a waiter for `Scope.until`, and returns the function that removes it. Throws `busy`. */
  add<T>(
    what: string,
    find: () => T | undefined,
    resolve: (found: T) => void,
    reject: (error: unknown) => void,
  ): () => void {
    if (this.count >= waiterCountMax) {
      throw new RaftError("busy", `${this.count} calls wait for ${what}`);
    }
    const check = (): void => {
      const found = find();
      if (found !== undefined) resolve(found);
    };
    const waiter = { check, reject };
    this.#waiters.add(waiter);
    return () => void this.#waiters.delete(waiter);
  }

  /** Has the first `count` waiters check their conditions, by default all of them. */
  notify(count: number = Infinity): void {
    for (const waiter of this.#waiters) {
      if (count-- <= 0) return;
      waiter.check();
    }
  }

  /** Rejects every wait in progress with `error`. */
  fail(error: unknown): void {
    for (const waiter of this.#waiters) waiter.reject(error);
  }
}
