/** The least that is filled and synced at once, and the size of the first chunk. */
const chunkBytesMin = 64 * 1024;
const firstChunkBytes = 256 * 1024;
/** The most that is filled and synced at once. */
export const chunkBytesMax: number = 4 * 1024 * 1024;

/** For how long a chunk may keep appends from the disk, unless three syncs take longer. */
const chunkMsMax = 40;

/** A file gets the time of this many chunks. */
const chunkCountMax = 25;

/**
 * Fits the filling of one segment to the rate of the disk. Appends wait behind each chunk, and behind the
 * whole file once they need it. So a throttled disk gets small chunks, and a short file.
 */
export class FillPace {
  readonly #now: () => number;
  readonly #bytesMin: number;
  #beganAt = 0;
  #markAt = 0;
  #chunkMs: number | undefined;
  #chunkBytes = firstChunkBytes;

  /** `now` gives the time in milliseconds. The file needs `bytesMin` in any case. */
  constructor(now: () => number, bytesMin: number) {
    this.#now = now;
    this.#bytesMin = bytesMin;
  }

  /** The first page of the file is written next, whose time is that of a sync. */
  begin(): void {
    this.#beganAt = this.#markAt = this.#now();
  }

  /** The file is filled up to `offset`. Returns the size of the next chunk, or 0 if the file ends here. */
  next(offset: number): number {
    const now = this.#now();
    const ms = now - this.#markAt;
    this.#markAt = now;
    if (this.#chunkMs === undefined) this.#chunkMs = Math.max(chunkMsMax, 3 * ms);
    else if (ms > this.#chunkMs) this.#chunkBytes = Math.max(chunkBytesMin, this.#chunkBytes / 2);
    else if (2 * ms < this.#chunkMs) {
      this.#chunkBytes = Math.min(chunkBytesMax, 4 * this.#chunkBytes);
    }
    const isOver = now - this.#beganAt > chunkCountMax * this.#chunkMs;
    return isOver && offset >= this.#bytesMin ? 0 : this.#chunkBytes;
  }
}
