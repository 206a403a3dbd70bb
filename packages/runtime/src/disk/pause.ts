import type { Clock, Timer } from "../api/ports.ts";

/** How long it lasts, in milliseconds. */
const pauseMs = 500;

/** The time between two small steps by which a reserve grows, in which the disk is left to the log. */
export class GrowthPause {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  #timer: Timer | undefined;

  constructor(clock: Clock, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /** Unless it is running. Does not keep a process alive. */
  start(): void {
    this.#timer ??= this.#clock.setTimer(pauseMs, () => {
      this.#timer = undefined;
      this.#onEnd();
    });
    this.#timer.keepAlive?.(false);
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
