import type { Ticks } from "@quorate/core";

/**
 * Detects a stuck disk: a write has taken longer than it would on a healthy one, and may never finish. Time
 * is counted in ticks, so that a pause of the process is not blamed on the disk.
 */
export class DiskMonitor {
  readonly #timeoutTicks: Ticks;
  #isWriting = false;
  /** Ticks since the current write started. */
  #writingTicks: Ticks = 0;
  readonly #onEnded = (): void => {
    this.#isWriting = false;
  };

  /** `timeoutTicks` is how long a write may take. */
  constructor(timeoutTicks: Ticks) {
    this.#timeoutTicks = timeoutTicks;
  }

  /** Whether the disk is stuck. */
  get isStuck(): boolean {
    return this.#isWriting && this.#writingTicks > this.#timeoutTicks;
  }

  /** How long the current write has taken, in ticks; 0 if there is none. */
  get writingTicks(): Ticks {
    return this.#isWriting ? this.#writingTicks : 0;
  }

  /** Watches a write and returns its result. There is only one at a time. */
  during<T>(write: Promise<T>): Promise<T> {
    this.#isWriting = true;
    this.#writingTicks = 0;
    write.then(this.#onEnded, this.#onEnded);
    return write;
  }

  /** `count` ticks have passed. */
  onTicks(count: Ticks): void {
    this.#writingTicks += count;
  }
}
