import { type LogIndex, none } from "@quorate/core";
import { LogMeter } from "../state/log-meter.ts";

/** What an entry takes on a disk besides its command, at most: it may have a batch to itself. */
export const entryOverheadBytes = 128;

/** So few bytes are soon sent over any link, and fit into the reserve of a witness. */
export const smallBytes: number = 64 * 1024;

/** How much more a witness can take. The *volume* is a count that grows by what each entry takes on a disk. */
export interface Offer {
  /** The entries that fit into half of its free space, less its reserve. */
  readonly bytes: number;
  /** The volume of the leader's log at which those bytes are used up. */
  readonly volumeMax: number;
  /** How far the witness was known to have the log, and was allowed to drop it, when it was asked. */
  readonly matchIndex: LogIndex;
  readonly toldIndex: LogIndex;
}

/**
 * How many bytes may be appended beyond the index that a witness can do without. They must fit even if its
 * offer is used up and it drops nothing, so they come out of the half of its space that it has not offered.
 */
export function aheadBytesOf(offer: Offer): number {
  return offer.bytes / 2;
}

/** Measures the end of a leader's log: what a witness would have to take if a member failed now. */
export class LogTail {
  readonly #meter = new LogMeter(smallBytes / 4, none);
  #firstIndex: LogIndex = none;
  #lastIndex: LogIndex = none;
  #volume = 0;

  /** Forgets the entries so far. The log ends at `index`, and has that `volume`. */
  reset(index: LogIndex, volume: number): void {
    this.#meter.reset(index);
    this.#firstIndex = this.#lastIndex = index;
    this.#volume = volume;
  }

  /** The log now ends at `index`, and has that `volume`. */
  extend(index: LogIndex, volume: number): void {
    if (index === this.#lastIndex) return;
    this.#meter.add(index, volume - this.#volume);
    this.#lastIndex = index;
    this.#volume = volume;
  }

  /** The volume after `index`, or slightly more; infinite if some of those entries are forgotten. */
  bytesAfter(index: LogIndex): number {
    return index < this.#firstIndex ? Infinity : this.#meter.bytesAfter(index);
  }

  /** Forgets the entries up to `index`. */
  forget(index: LogIndex): void {
    this.#firstIndex = Math.max(this.#firstIndex, index);
    this.#meter.forget(index);
  }
}
