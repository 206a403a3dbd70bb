/** How many of a peer's latest requests are remembered one by one. */
export const recentRequestCountMax = 8192;

/** How many ranges of older requests are remembered. Each run of the peer normally takes one. */
export const rangeCountMax = 1024;

/**
 * Ids that are at most this far apart are taken to be of one run. A run begins at one of 2^52 ids, so two
 * runs are hardly ever that close.
 */
const gapMax = 2 ** 20;

/** The ids from `first` to `last`, each of which may have been seen. */
interface Range {
  first: number;
  last: number;
}

/**
 * The ids of the requests that one peer has made, kept to recognise a frame that the network repeats.
 *
 * Every version numbers its requests upwards, from a random id that it draws at its start. So the requests
 * that are no longer remembered one by one lie in a few ranges. An id within such a range is too old to
 * recognise, and counts as seen: to ignore a request is safe, since the network might have lost it.
 */
export class SeenRequests {
  /** The latest ids, in a ring. */
  readonly #recent: number[] = [];
  /** No recent id is above this one, so a request that arrives in its order needs no search. */
  #highest = -1;
  #count = 0;
  /** The range that was begun last comes first. */
  readonly #ranges: Range[] = [];

  /** Notes a request, and returns whether it is certain that the request arrives for the first time. */
  add(id: number): boolean {
    const isRecent = id <= this.#highest && this.#recent.includes(id);
    if (isRecent || this.#rangeNear(id, 0) !== undefined) return false;
    const place = this.#count++ % recentRequestCountMax;
    const oldest = this.#recent[place];
    if (oldest !== undefined) this.#moveToRange(oldest);
    this.#recent[place] = id;
    // A peer that has restarted may go on below its former ids.
    this.#highest = place === 0 ? Math.max(...this.#recent) : Math.max(this.#highest, id);
    return true;
  }

  #moveToRange(id: number): void {
    const range = this.#rangeNear(id, gapMax);
    if (range !== undefined) {
      range.first = Math.min(range.first, id);
      range.last = Math.max(range.last, id);
    } else if (this.#ranges.unshift({ first: id, last: id }) > rangeCountMax) this.#ranges.pop();
  }

  #rangeNear(id: number, distance: number): Range | undefined {
    for (const range of this.#ranges) {
      if (range.first - distance <= id && id <= range.last + distance) return range;
    }
    return undefined;
  }
}
