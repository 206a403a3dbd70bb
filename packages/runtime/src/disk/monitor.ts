import type { Ticks } from "@quorate/core";
import type { Clock } from "../api/ports.ts";

/** Takes the time of each write that has ended, and when it ended. */
interface WriteTimes {
  add(ms: number, now: number): void;
}

/**
 * Detects a stuck disk: a write has taken longer than it would on a healthy one, and may never finish. Time
 * is counted in ticks, so that a pause of the process is not blamed on the disk.
 */
export class DiskMonitor {
  readonly #timeoutTicks: Ticks;
  readonly #clock: Clock;
  readonly #times: WriteTimes;
  #isWriting = false;
  #begunAt = 0;
  /** Ticks since the current write started. */
  #writingTicks: Ticks = 0;
  /** How many ticks the write before it took. */
  #previousTicks: Ticks = 0;

  /** `timeoutTicks` is how long a write may take. */
  constructor(timeoutTicks: Ticks, clock: Clock, times: WriteTimes) {
    this.#clock = clock;
    this.#times = times;
    this.#timeoutTicks = timeoutTicks;
  }

  get isStuck(): boolean {
    return this.#isWriting && this.#writingTicks > this.#timeoutTicks;
  }

  /** Whether the disk is stuck, and not just as slow as it was for the write before. */
  get hasStalled(): boolean {
    return this.isStuck && this.#writingTicks > 2 * this.#previousTicks;
  }

  /** How long the current write has taken, in ticks; 0 if there is none. */
  get writingTicks(): Ticks {
    return this.#isWriting ? this.#writingTicks : 0;
  }

  /** A write has begun. There is only one at a time. */
  onBegun(): void {
    this.#isWriting = true;
    this.#begunAt = this.#clock.now();
    this.#writingTicks = 0;
  }

  /** The write has succeeded or failed. */
  onEnded(): void {
    const now = this.#clock.now();
    this.#isWriting = false;
    this.#previousTicks = this.#writingTicks;
    this.#times.add(now - this.#begunAt, now);
  }

  onTicks(count: Ticks): void {
    this.#writingTicks += count;
  }
}
