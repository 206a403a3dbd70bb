import type { StoreMemberOptions } from "@quorate/store";
import type { SkewedClock } from "../../../../src/whole/ports/skewed-clock.ts";
import { usPerMs } from "../../../../src/whole/ports/timeline.ts";

/** The time of day when a world starts: a slot of every job. */
export const wallStartMs = 1_800_000_000_000;

/** The kernel under one or more computers of the platform. It has their time of day and their uptime. */
export class Machine {
  /** The field `boot` identifies the machine until it is switched off. */
  uptime: NonNullable<StoreMemberOptions["uptime"]>;
  /** By how many milliseconds somebody has set the time of day ahead. */
  shiftedMs = 0;
  readonly #now: () => number;
  readonly #clocks = new Set<SkewedClock>();
  #aheadMs: number;

  /** The machine has been up for `upMs` when the world starts, and its time of day is wrong by `aheadMs`. */
  constructor(number: number, now: () => number, upMs: number, aheadMs: number) {
    this.#now = now;
    this.#aheadMs = aheadMs;
    this.uptime = { boot: 1000 * number, ms: () => upMs + now() };
  }

  /** Gives `clock` this machine's time of day, until the returned function is called. */
  keepTimeOf(clock: SkewedClock): () => void {
    clock.setWall(Math.round(wallStartMs + this.#now() + this.#aheadMs - clock.wall()) * usPerMs);
    this.#clocks.add(clock);
    return () => void this.#clocks.delete(clock);
  }

  /** Sets the time of day ahead by `ms`, or back if that is negative. */
  shiftTime(ms: number): void {
    this.#aheadMs += ms;
    this.shiftedMs += ms;
    for (const clock of this.#clocks) clock.setWall(ms * usPerMs);
  }

  reboot(): void {
    const bootedMs = this.#now();
    this.uptime = { boot: this.uptime.boot + 1, ms: () => this.#now() - bootedMs };
  }
}
