import type { StoreMemberOptions } from "@quorate/store";

/** The time of day when a world starts: a slot of every job. */
export const wallStartMs = 1_800_000_000_000;

/** A computer, which outlasts its processes. Its clocks run at the right rate. */
export class Machine {
  /** By how much its time of day is wrong. */
  aheadMs = 0;
  /** Its boot names it until it is switched off. */
  uptime: NonNullable<StoreMemberOptions["uptime"]>;
  readonly #now: () => number;

  /** It has been up for `upMs` when the world starts. */
  constructor(number: number, now: () => number, upMs: number) {
    this.#now = now;
    this.uptime = { boot: 1000 * number, ms: () => upMs + now() };
  }

  wall(): number {
    return wallStartMs + this.#now() + this.aheadMs;
  }

  reboot(): void {
    const bootedMs = this.#now();
    this.uptime = { boot: this.uptime.boot + 1, ms: () => this.#now() - bootedMs };
  }
}
