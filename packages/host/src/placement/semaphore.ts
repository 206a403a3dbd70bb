import { assert } from "@quorate/core";

/** A counting semaphore: at most `count` tasks run at a time, and the others wait in FIFO order. */
export class Semaphore {
  #freeCount: number;
  readonly #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#freeCount = count;
  }

  /** Runs `task` in its turn. It counts as running until it has settled, or has called `leave`. */
  async take<T>(task: (leave: () => void) => Promise<T>): Promise<T> {
    if (this.#freeCount > 0) this.#freeCount -= 1;
    else await this.#acquire();
    let hasLeft = false;
    const leave = (): void => {
      if (!hasLeft) this.#release();
      hasLeft = true;
    };
    try {
      return await task(leave);
    } finally {
      leave();
    }
  }

  /** Yields `items` to a task of `take`, which does not count as running while it waits for the next of them. */
  async *releasedBetween<T>(items: AsyncIterable<T> | Iterable<T>): AsyncGenerator<T, void> {
    this.#release();
    try {
      for await (const item of items) {
        await this.#acquire();
        try {
          yield item;
        } finally {
          this.#release();
        }
      }
    } finally {
      await this.#acquire();
    }
  }

  async #acquire(): Promise<void> {
    if (this.#freeCount > 0) this.#freeCount -= 1;
    else await new Promise<void>((resolve) => this.#waiting.add(resolve));
  }

  #release(): void {
    const [next] = this.#waiting;
    assert(next === undefined || this.#freeCount === 0, "no task waits while a place is free");
    if (next === undefined) this.#freeCount += 1;
    else this.#waiting.delete(next);
    next?.();
  }
}
