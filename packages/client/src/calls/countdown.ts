/** The time that a call has left, over all its steps and attempts. */
export class Countdown {
  readonly #endsAt: number;

  constructor(timeoutMs: number) {
    this.#endsAt = performance.now() + timeoutMs;
  }

  /** In whole milliseconds, at least 1. */
  get leftMs(): number {
    return Math.max(1, Math.ceil(this.#endsAt - performance.now()));
  }

  /** Whether the time is up, or will be after `pauseMs`. */
  isOver(pauseMs = 0): boolean {
    return performance.now() + pauseMs >= this.#endsAt;
  }

  /** The options of the next step: `options`, with the time that is left. */
  rest<Options extends object>(options: Options): Options & { readonly timeoutMs: number } {
    return { ...options, timeoutMs: this.leftMs };
  }
}
