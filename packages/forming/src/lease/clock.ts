import type { Clock } from "@quorate/runtime";

/** By how much the two clocks may part without that counting as a jump, in milliseconds. */
const jitterMs = 50;

/**
 * The time by which leases, confirmations and permits end. It advances as far as either the monotonic clock
 * or the time of day does, since the monotonic clock of a suspended machine stands still. A time of day
 * that jumps forward therefore ends a lease early, which is safe. Never use this clock to wait for
 * another's lease.
 */
export class LeaseClock {
  readonly #clock: Clock;
  #offsetMs: number;
  #skippedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.wall() - clock.now();
  }

  now(): number {
    const now = this.#clock.now();
    const jumpMs = this.#clock.wall() - now - this.#offsetMs;
    if (Math.abs(jumpMs) > jitterMs) {
      this.#offsetMs += jumpMs;
      this.#skippedMs += Math.max(0, jumpMs);
    }
    return now + this.#skippedMs;
  }
}
