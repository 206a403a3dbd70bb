import { type LogIndex, none, RaftError } from "@quorate/core";
import { sessionResultCountMax } from "./limits.ts";

/** A command that has succeeded: its place among the calls, and the index at which it took effect. */
interface Success {
  readonly place: number;
  readonly index: LogIndex;
}

/**
 * Checks that the commands of a session which succeed took effect in the order of their calls.
 *
 * A repeated command keeps its place, so the check rarely fails. But a leader may have refused one command
 * and accepted the next, and both answers may be lost. Repeating the first command then applies it after
 * the second, which only the indexes of the two show.
 */
export class EffectOrder {
  /** The latest successes. More are kept than a session lets begin after a command that is unfinished. */
  readonly #recent: Success[] = [];
  /** The highest place and the highest index among the successes that are no longer kept. */
  #forgotten: Success = { place: 0, index: none };
  #lastSucceeded = 0;
  #lastInDoubt = 0;

  /** The index of the latest success, or `none`. A command that begins now takes effect after it. */
  get lastIndex(): LogIndex {
    return this.#recent.at(-1)?.index ?? this.#forgotten.index;
  }

  /** Whether a command behind `place` has succeeded. */
  isPassed(place: number): boolean {
    return place < this.#lastSucceeded;
  }

  /** A command is being repeated, and so may change its order with any other up to `lastPlace`. */
  onRepeat(lastPlace: number): void {
    this.#lastInDoubt = lastPlace;
  }

  /** Records a success. Throws an error with an unknown outcome if it contradicts an earlier success. */
  confirm(place: number, index: LogIndex): void {
    if (place <= this.#lastInDoubt && !this.#fits(place, index)) {
      throw new RaftError(
        "leadership_lost",
        "writes had to be repeated, and this one may have taken effect out of order: read the keys to see " +
          "which values they have",
      );
    }
    this.#lastSucceeded = Math.max(this.#lastSucceeded, place);
    if (this.#recent.push({ place, index }) < 2 * sessionResultCountMax) return;
    const old = [this.#forgotten, ...this.#recent.splice(0, sessionResultCountMax)];
    this.#forgotten = {
      place: Math.max(...old.map((success) => success.place)),
      index: Math.max(...old.map((success) => success.index)),
    };
  }

  /** Call this when the instance has joined another group, whose indexes say nothing about the former's. */
  forgetIndexes(): void {
    this.#recent.length = 0;
    this.#forgotten = { place: 0, index: none };
  }

  #fits(place: number, index: LogIndex): boolean {
    if (place < this.#forgotten.place || index < this.#forgotten.index) return false;
    return this.#recent.every((other) => other.place < place === other.index < index);
  }
}
