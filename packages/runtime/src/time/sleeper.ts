import type { Clock } from "../api/ports.ts";

/** The pauses of one loop. */
export class Sleeper {
  readonly #clock: Clock;
  #end: (() => void) | undefined;
  #isWoken = false;
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the loop is to go on. */
  get isRunning(): boolean {
    return !this.#isStopped;
  }

  /** Resolves after `ms` milliseconds, or once there has been a `wake` since the last pause. */
  async sleep(ms: number): Promise<void> {
    if (!this.#isWoken && !this.#isStopped) {
      await new Promise<void>((resolve) => {
        const timer = this.#clock.setTimer(ms, resolve);
        this.#end = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.#end = undefined;
    this.#isWoken = false;
  }

  wake(): void {
    this.#isWoken = true;
    this.#end?.();
  }

  /** Ends this pause and all later ones. */
  stop(): void {
    this.#isStopped = true;
    this.wake();
  }
}

/** Resolves after `ms` milliseconds. */
export function delay(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(ms, resolve));
}
