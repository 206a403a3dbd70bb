/**
 * One timer for work that many do at the same rate, so that the process wakes once for all of them. It keeps
 * no process alive.
 */
export class Pulse {
  readonly #everyMs: number;
  /** Whether each is due at the next beat. */
  readonly #works = new Map<() => void, boolean>();
  #timer: NodeJS.Timeout | undefined;

  constructor(everyMs: number) {
    this.#everyMs = everyMs;
  }

  /** Calls `work` at every beat after a whole period has passed, until the returned function is called. */
  add(work: () => void): () => void {
    this.#works.set(work, this.#timer === undefined);
    this.#timer ??= setInterval(() => this.#beat(), this.#everyMs).unref();
    return () => {
      this.#works.delete(work);
      if (this.#works.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    };
  }

  #beat(): void {
    for (const [work, isDue] of this.#works) {
      if (isDue) work();
      else this.#works.set(work, true);
    }
  }
}
