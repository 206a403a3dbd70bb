import type { Clock } from "../api/ports.ts";

/** How often the loop may be late within a window. */
const lateCountMax = 3;

/**
 * Detects a lagging event loop: one that is late again and again, so that others wait for this node in vain.
 * A single delay may be a pause that does not recur.
 */
export class EventLoopMonitor {
  readonly #clock: Clock;
  readonly #lateMsMax: number;
  readonly #windowMs: number;
  /** The times at which it was late, within the window. */
  #lateAt: number[] = [];

  /**
   * `lateMsMax` is how late ticks may be. The loop lags if they are later than that three times within
   * `windowMs`.
   */
  constructor(clock: Clock, lateMsMax: number, windowMs: number) {
    this.#clock = clock;
    this.#lateMsMax = lateMsMax;
    this.#windowMs = windowMs;
  }

  /** Ticks came late by `lateMs`. */
  onTicks(lateMs: number): void {
    if (lateMs <= this.#lateMsMax) return;
    const now = this.#clock.now();
    this.#lateAt = this.#lateAt.filter((at) => now - at < this.#windowMs);
    this.#lateAt.push(now);
  }

  /** Whether the loop lags. Returns true once; after that, the loop must be late as often again. */
  takeLag(): boolean {
    if (this.#lateAt.length < lateCountMax) return false;
    this.#lateAt = [];
    return true;
  }
}
