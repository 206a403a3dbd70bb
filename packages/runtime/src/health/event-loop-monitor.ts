import type { Clock } from "../api/ports.ts";

/** Counts how often the event loop has lately been so late that others waited for this node in vain. */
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
