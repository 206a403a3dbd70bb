import { ignoreError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";

/** For how long queries may run before the event loop turns, in milliseconds. */
const sliceMs = 4;

/**
 * Starts queries one after another, in slices of time. A local read is answered at once, so a series of them would
 * otherwise keep the replica from its sockets and timers.
 */
export class QueryTurns {
  readonly #clock: Clock;
  /** For each function, whether its latest run has taken a whole slice. */
  readonly #wasSlow = new Map<string, boolean>();
  #last: Promise<unknown> = Promise.resolve();
  #slice: { readonly startMs: number; readonly over: Promise<unknown> } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the function `name` blocked the event loop for some milliseconds when it last ran. */
  isSlow(name: string): boolean {
    return this.#wasSlow.get(name) === true;
  }

  /** Calls `read`, which runs the function `name`, when its turn has come. Settles as `read` does. */
  async take(name: string, read: () => Promise<void>): Promise<void> {
    if (this.isSlow(name)) await this.#nextIteration();
    const turn = this.#last.then(() => this.#start(name, read));
    this.#last = turn.catch(ignoreError);
    const { reading } = await turn;
    return reading;
  }

  async #start(name: string, read: () => Promise<void>): Promise<{ reading: Promise<void> }> {
    const clock = this.#clock;
    // Earlier answers leave the process before a query that may be slow.
    const spareMs = this.#wasSlow.get(name) === false ? sliceMs : 0;
    if (this.#slice && clock.now() - this.#slice.startMs >= spareMs) await this.#slice.over;
    const startMs = clock.now();
    this.#slice ??= { startMs, over: this.#nextIteration().then(() => (this.#slice = undefined)) };
    const reading = read();
    this.#wasSlow.set(name, clock.now() - startMs >= sliceMs);
    return { reading };
  }

  #nextIteration(): Promise<void> {
    return new Promise((resolve) => this.#clock.defer(resolve));
  }
}
