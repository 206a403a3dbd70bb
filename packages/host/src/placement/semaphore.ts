/** A counting semaphore: at most `count` tasks run at a time, and the others wait in FIFO order. */
export class Semaphore {
  #freeCount: number;
  readonly #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#freeCount = count;
  }

  async take<T>(task: () => Promise<T>): Promise<T> {
    if (this.#freeCount > 0) this.#freeCount -= 1;
    else await new Promise<void>((resolve) => this.#waiting.add(resolve));
    try {
      return await task();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#freeCount += 1;
      else this.#waiting.delete(next);
      next?.();
    }
  }
}
