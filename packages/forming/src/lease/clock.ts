import type { Clock } from "@quorate/runtime";

/**
 * By how much the monotonic clock and the time of day may diverge without that counting as a jump, in
 * milliseconds. The value is empirical.
 */
const jitterMs = 50;

/**
 * The clock by which a group's own lease expires, along with the confirmations and permits that let its members
 * acknowledge calls. The monotonic clock of a suspended machine may stand still, and a lease would then seem to
 * hold after it has expired. So this clock advances as far as either the monotonic clock or the time of day
 * does, which approximates Linux's `CLOCK_BOOTTIME`.
 *
 * A time of day that jumps forward ends a lease early, which is safe for its holder. Never use this clock to
 * wait for the lease of another group, since that wait would end early too.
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
