import type { Clock, Timer } from "../api/ports.ts";

/** How long a pause lasts, in milliseconds. */
const pauseMsMin = 500;
const pauseMsMax = 10_000;

/** A pause is this many times as long as the step before it, so growing takes a twentieth of the time. */
const pausePerStep = 19;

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

  /** Begins the pause after a step of `stepMs`, unless one is running. Does not keep a process alive. */
  start(stepMs = 0): void {
    const pauseMs = Math.min(pauseMsMax, Math.max(pauseMsMin, pausePerStep * stepMs));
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
