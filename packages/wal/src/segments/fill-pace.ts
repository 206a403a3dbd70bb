/** The least that is filled and synced at once. */
const chunkBytesMin = 64 * 1024;
/** The size of the first chunk on an unknown disk. */
export const firstChunkBytes: number = 256 * 1024;
/** The most that is filled and synced at once. */
export const chunkBytesMax: number = 4 * 1024 * 1024;

/** For how long a chunk may keep appends from the disk, unless three syncs take longer. */
const chunkMsMax = 40;

/** A file gets the time of this many chunks. */
const chunkCountMax = 25;

/** Growing to the largest chunk takes two extra syncs, which matter if each takes this long. */
export const slowSyncMsMin = 100;

/**
 * Fits the filling of a log's segments to the rate of the disk. Appends wait behind each chunk, and behind
 * the whole file once they need it. So a throttled disk gets small chunks, and a short file.
 *
 * Each chunk costs a sync. Where syncs are quick, every file begins with a small chunk, in case the disk
 * has been throttled since the last one. Where they are slow, a file goes on with the chunks of the last.
 */
export class FillPace {
  readonly #now: () => number;
  #bytesMin = 0;
  #batchBytes = 0;
  #beganAt = 0;
  #markAt = 0;
  /** How far the file was filled at `#markAt`; 0 until its first page is written. */
  #offset = 0;
  #chunkMs = chunkMsMax;
  #chunkBytes = firstChunkBytes;
  /** Whether the latest chunk took longer than it should. */
  #wasLate = false;

  /** `now` gives the time in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** The next file needs `bytesMin` in any case, and the log's latest batch has `batchBytes`. */
  expect(bytesMin: number, batchBytes: number): void {
    this.#bytesMin = bytesMin;
    this.#batchBytes = batchBytes;
  }

  /** The first page of a file is written next, whose time is that of a sync. */
  begin(): void {
    this.#beganAt = this.#markAt = this.#now();
    this.#offset = 0;
  }

  /** The file is filled up to `offset`. Returns the size of the next chunk, or 0 if the file ends here. */
  next(offset: number): number {
    const now = this.#now();
    if (this.#offset === 0) this.#onFirstPage(now - this.#markAt);
    else this.#onChunk(offset - this.#offset, now - this.#markAt);
    this.#markAt = now;
    this.#offset = offset;
    const isOver = now - this.#beganAt > chunkCountMax * this.#chunkMs;
    return isOver && offset >= this.#bytesMin ? 0 : this.#chunkBytes;
  }

  #onFirstPage(syncMs: number): void {
    const earlierMs = this.#chunkMs;
    this.#chunkMs = Math.max(chunkMsMax, 3 * syncMs);
    const isSlow = syncMs >= slowSyncMsMin;
    // A sync that has become much slower may have waited behind appends, on a disk that is now throttled.
    const isAsBefore = this.#chunkMs <= 2 * earlierMs && !this.#wasLate;
    if (!isSlow || !isAsBefore) this.#chunkBytes = firstChunkBytes;
    // A chunk of about the length of a batch holds appends up about as long as they hold up one another.
    if (isSlow) this.#growTo(this.#batchBytes);
  }

  #onChunk(bytes: number, ms: number): void {
    this.#wasLate = ms > this.#chunkMs;
    if (this.#wasLate) this.#chunkBytes = Math.max(chunkBytesMin, this.#chunkBytes / 2);
    else if (2 * ms < this.#chunkMs) this.#growTo(4 * bytes);
  }

  /** Sizes stay powers of two, so that chunks stay aligned. */
  #growTo(bytes: number): void {
    while (this.#chunkBytes < Math.min(bytes, chunkBytesMax)) this.#chunkBytes *= 2;
  }
}
