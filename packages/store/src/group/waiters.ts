import { RaftError } from "@quorate/core";
import type { CallDeadline } from "@quorate/runtime";

/** How many calls may wait for one thing. */
const waiterCountMax = 65_536;

interface Waiter {
  /** Returns whether the wait is over. */
  look(): boolean;
  reject(error: unknown): void;
}

/** Calls that wait for a condition, in the order in which they came. */
export class Waiters {
  readonly #waiters = new Set<Waiter>();

  get count(): number {
    return this.#waiters.size;
  }

  /** Waits for `what`, until `find` returns something at a later `look`. Rejects as `CallDeadline` does. */
  async wait<Found>(
    what: string,
    deadline: CallDeadline,
    find: () => Found | undefined,
  ): Promise<Found> {
    if (this.count >= waiterCountMax) {
      throw new RaftError("busy", `${this.count} calls wait for ${what}`);
    }
    let waiter: Waiter | undefined;
    const finding = new Promise<Found>((resolve, reject) => {
      const look = (): boolean => {
        const found = find();
        if (found !== undefined) resolve(found);
        return found !== undefined;
      };
      waiter = { look, reject };
      this.#waiters.add(waiter);
    });
    try {
      return await deadline.wait(what, finding);
    } finally {
      if (waiter !== undefined) this.#waiters.delete(waiter);
    }
  }

  /** Lets the first `count` of them look, by default all. */
  look(count: number = Infinity): void {
    for (const waiter of this.#waiters) {
      if (count-- <= 0) return;
      if (waiter.look()) this.#waiters.delete(waiter);
    }
  }

  /** Ends all waits with `error`. */
  fail(error: unknown): void {
    for (const waiter of this.#waiters) waiter.reject(error);
    this.#waiters.clear();
  }
}
