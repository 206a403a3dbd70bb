import { sessionResultCountMax } from "./limits.ts";

/**
 * Numbers the commands of one session and tracks the floor: all commands below it have ended. No number is
 * so far above the floor that the group could already have forgotten the result of a command still in
 * progress.
 */
export class SequenceWindow {
  #next: number;
  /** The commands that have not ended, in order. */
  readonly #pending = new Set<number>();

  /** Counts from `first`, at least 1. */
  constructor(first = 1) {
    this.#next = first;
  }

  /** The lowest number that has not ended, or the next one if all have. */
  get floor(): number {
    const [first] = this.#pending;
    return first ?? this.#next;
  }

  /**
   * Whether all commands have ended.
   *
   * @internal
   */
  get isEmpty(): boolean {
    return this.#pending.size === 0;
  }

  /** Returns the next number, which is in use until `end`; undefined if too many have not ended. */
  begin(): number | undefined {
    if (this.#next - this.floor >= sessionResultCountMax) return undefined;
    const sequence = this.#next;
    this.#next += 1;
    this.#pending.add(sequence);
    return sequence;
  }

  /** Notes that the command with this number has ended, and will not be repeated. */
  end(sequence: number): void {
    this.#pending.delete(sequence);
  }
}
