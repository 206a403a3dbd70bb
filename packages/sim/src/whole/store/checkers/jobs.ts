import { Violation } from "../../../checking/checker.ts";

/** One call of the work of a job. */
export interface Start {
  readonly slot: number;
  readonly attempt: number;
  /** Whether it has thrown, or its process has ever lost its key. */
  readonly mayBeRepeated: () => boolean;
}

/** I23: a slot starts again only as a retry that was asked for, after a failure or a loss. */
export class JobChecker {
  readonly #retries: number;
  readonly #starts: Start[] = [];

  constructor(retries: number) {
    this.#retries = retries;
  }

  /** `forgottenCount` says how often other clients have deleted the state of the job. */
  started(start: Start, forgottenCount: number): void {
    const { slot, attempt } = start;
    const earlier = this.#starts.filter((other) => other.slot === slot);
    this.#starts.push(start);
    const violation = (how: string): Violation =>
      new Violation("I23", `attempt ${attempt} at slot ${slot} starts ${how}`);
    if (attempt > this.#retries + 1) throw violation(`with only ${this.#retries} retries`);
    if (earlier.filter((other) => other.attempt === attempt).length > forgottenCount) {
      throw violation("twice");
    }
    if (forgottenCount > 0) return;
    if (earlier.some((other) => other.attempt < attempt && !other.mayBeRepeated())) {
      throw violation("although an earlier one has neither failed nor been lost");
    }
  }
}
