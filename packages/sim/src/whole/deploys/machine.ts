/** The time of day when a world starts: a slot of every job. */
export const wallStartMs = 1_800_000_000_000;

/** A computer, which outlasts its processes. Its clocks run at the right rate. */
export class Machine {
  /** By how much its time of day is wrong. */
  aheadMs = 0;
  readonly #name: string;
  readonly #now: () => number;
  #bootCount = 1;
  #bootedMs: number;

  /** It has been up for `upMs` when the world starts. */
  constructor(name: string, now: () => number, upMs: number) {
    this.#name = name;
    this.#now = now;
    this.#bootedMs = -upMs;
  }

  /** Names this machine until it is switched off. */
  get boot(): string {
    return `${this.#name}.${this.#bootCount}`;
  }

  get uptimeMs(): number {
    return this.#now() - this.#bootedMs;
  }

  wall(): number {
    return wallStartMs + this.#now() + this.aheadMs;
  }

  reboot(): void {
    this.#bootCount += 1;
    this.#bootedMs = this.#now();
  }
}
