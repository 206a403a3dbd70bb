// The units of flow control towards a witness, which is a member that stores the log but has no state machine. The
// scheme is credit-based, like TCP's receive window: the witness advertises how many more bytes it can store, and the
// leader turns that *offer* into a limit on the length of its own log.
//
// Lengths are measured as a *byte position*, which plays the role of TCP's sequence number. It grows with each entry
// by the length of the command plus `entryOverheadBytes`. Only differences between positions mean anything.
import { type LogIndex, none } from "@quorate/core";
import { LogMeter } from "../state/log-meter.ts";

/**
 * An upper bound on the disk space that an entry takes besides its command. It allows for an entry that is written
 * alone, and so bears the whole overhead of a batch in the log file.
 */
export const entryOverheadBytes = 128;

/**
 * A backlog of this size is negligible: any link soon carries it, and it fits into the disk space that a witness
 * keeps in reserve. The exact value is empirical. `keeper.test.ts` fails with four times this value.
 */
export const smallBacklogBytes: number = 64 * 1024;

/** How much more a witness can store, with what the leader knew when it asked. */
export interface Offer {
  /** The bytes of entries that fit into half of the witness's free space, less its reserve. */
  readonly bytes: number;
  /** The byte position at which the offer is used up: that of the entry at `matchIndex`, plus `bytes`. */
  readonly bytePositionMax: number;
  /** The witness's match index when it was asked. */
  readonly matchIndex: LogIndex;
  /** The index up to which the question allowed the witness to drop its log. */
  readonly toldIndex: LogIndex;
}

/**
 * The witness's *headroom*: how many bytes the leader may append, even beyond the offer, after the last entry that
 * enough voters with state have. The witness must take those bytes if such a voter fails. They must fit even if the
 * offer is used up and the witness drops nothing, so they come out of the half of its free space that it has not
 * offered.
 */
export function headroomBytesOf(offer: Offer): number {
  return offer.bytes / 2;
}

/**
 * Measures the end of a leader's log in bytes: what a witness would have to store if a voter with state failed now.
 * To save memory, it records a position only about every quarter of `smallBacklogBytes`.
 */
export class LogTail {
  readonly #meter = new LogMeter(smallBacklogBytes / 4, none);
  #firstIndex: LogIndex = none;
  #lastIndex: LogIndex = none;
  #bytePosition = 0;

  /** Forgets the entries so far. The log ends at `index`, whose byte position is `bytePosition`. */
  reset(index: LogIndex, bytePosition: number): void {
    this.#meter.reset(index);
    this.#firstIndex = this.#lastIndex = index;
    this.#bytePosition = bytePosition;
  }

  /** Records that the log has grown to `index`, whose byte position is `bytePosition`. */
  extend(index: LogIndex, bytePosition: number): void {
    if (index === this.#lastIndex) return;
    this.#meter.add(index, bytePosition - this.#bytePosition);
    this.#lastIndex = index;
    this.#bytePosition = bytePosition;
  }

  /** The bytes after `index`, or slightly more; infinite if some of those entries are forgotten. */
  bytesAfter(index: LogIndex): number {
    return index < this.#firstIndex ? Infinity : this.#meter.bytesAfter(index);
  }

  /** Forgets the entries up to `index`. */
  forget(index: LogIndex): void {
    this.#firstIndex = Math.max(this.#firstIndex, index);
    this.#meter.forget(index);
  }
}
