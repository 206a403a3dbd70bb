import type { Clock } from "../api/ports.ts";

/**
 * Counts, in a sliding window, how often the event loop was blocked for so long that a leader's followers might
 * have started an election. The count is part of this node's health report. A leader with a high count hands
 * over to a voter with a low one (`leadership/rule.ts`).
 */
export class EventLoopMonitor {
  readonly #clock: Clock;
  readonly #lateMsMax: number;
  readonly #windowMs: number;
  #lateAt: readonly number[] = [];

  /** `lateMsMax` is how late ticks may be, and `windowMs` for how long a later one is remembered. */
  constructor(clock: Clock, lateMsMax: number, windowMs: number) {
    this.#clock = clock;
    this.#lateMsMax = lateMsMax;
    this.#windowMs = windowMs;
  }

  get lateCount(): number {
    return this.#lateAt.length;
  }

  onTicks(lateMs: number): void {
    const isLate = lateMs > this.#lateMsMax;
    if (!isLate && this.#lateAt.length === 0) return;
    const now = this.#clock.now();
    const recent = this.#lateAt.filter((at) => now - at < this.#windowMs);
    this.#lateAt = isLate ? [...recent, now] : recent;
  }
}
