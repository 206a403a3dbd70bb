import { assert } from "@quorate/core";
import { sessionResultCountMax } from "./limits.ts";

/**
 * Numbers the commands of one session and tracks the floor: all commands below it have ended. No number is
 * so far above the floor that the group could already have forgotten the result of a command still in
 * progress.
 */
export class SequenceWindow {
  #next: number;
  #floor: number;
  /** The commands above the floor that have ended. Most end in order, and so never get here. */
  readonly #ended = new Set<number>();

  /** Counts from `first`, at least 1. */
  constructor(first = 1) {
    this.#next = first;
    this.#floor = first;
  }

  /** The lowest number that has not ended, or the next one if all have. */
  get floor(): number {
    return this.#floor;
  }

  /**
   * Whether all commands have ended.
   *
   * @internal
   */
  get isEmpty(): boolean {
    return this.#floor === this.#next;
  }

  /** Returns the next number, which is in use until `end`; undefined if too many have not ended. */
  begin(): number | undefined {
    return this.#next - this.#floor < sessionResultCountMax ? this.#next++ : undefined;
  }

  /** Notes that the command with this number has ended, and will not be repeated. */
  end(sequence: number): void {
    if (sequence < this.#floor || sequence >= this.#next) return;
    if (sequence > this.#floor) this.#ended.add(sequence);
    else {
      do this.#floor += 1;
      while (this.#ended.delete(this.#floor));
    }
    assert(
      this.#floor + this.#ended.size <= this.#next,
      "I17: only commands that were begun have ended",
    );
  }
}
