import type { WholeCoverageKind } from "../plan/coverage.ts";

/** The history of a damaged disk, until a replica runs on it again. */
export class RotCase {
  /** Whether the last process that was started refused the disk. */
  isRefused = false;
  #isRepaired = false;
  #isFetched = false;
  #wasRefused = false;

  /** Damage was repaired: with entries that another member provided, or without any. */
  repaired(isFetched: boolean): void {
    this.#isRepaired = true;
    this.#isFetched ||= isFetched;
  }

  /** A process refused the disk in its current state. */
  refused(): void {
    this.isRefused = true;
    this.#wasRefused = true;
  }

  /** The outcome, once a replica is running. */
  get outcome(): WholeCoverageKind {
    if (this.#isFetched) return this.#wasRefused ? "rot-mended-later" : "rot-mended-by-others";
    return this.#isRepaired ? "rot-mended-alone" : "rot-harmless";
  }
}
