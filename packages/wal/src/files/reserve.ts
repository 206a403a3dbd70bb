import { isDiskFull, RaftError } from "@quorate/core";
import { roundUp } from "./bytes.ts";
import type { Disk, DiskFile } from "./disk.ts";
import { ignorePassingDiskError, syncNames } from "./failure.ts";
import { temporaryName } from "./name.ts";
import { makeFile } from "./new-file.ts";
import { isGone, Leftovers, removeFile } from "./removal.ts";
import { SerialQueue } from "./serial-queue.ts";
import { closeUnneeded, withFile } from "./with-file.ts";

/** The file that holds the reserve. */
export const reserveName = "reserve";

/** How much is written and synced at once, so that concurrent appends do not wait long. */
const chunkBytes = 1024 * 1024;
/** How much a reserve grows at once. */
const growthBytes = 4 * chunkBytes;
/** A reserve that grows is a multiple of this. */
const stepBytes = 64 * 1024;

/** How long a snapshot may be, in bytes: what a reserve that grows must have space for. */
export interface SnapshotEstimate {
  /** If it is taken now. */
  now(): number;
  /** If it is taken once the log has filled the files that it has. */
  soon(): number;
}

/**
 * Disk space that is taken but not used: what a log and its snapshots fall back on when the disk is
 * full. It frees space for a snapshot, after which the log can drop the entries that it covers. So a
 * disk that the log has filled does not stay full.
 *
 *     whole ──giveUp──► gone ──restore──► whole
 *
 * Calls may overlap. A call that gives the space up stops one that is taking it.
 */
export class Reserve {
  /**
   * How much space must be left beside the reserve before the reserve is restored, in bytes. On a
   * copy-on-write file system, even overwriting takes space, so a disk that is filled to the last
   * byte would be full again at the next write.
   */
  spareBytes = 0;
  /**
   * The size in bytes beyond which the reserve does not `grow`, and to which it can `shrink`. @internal
   */
  limitBytes: number = Infinity;
  /** Called after the reserve was given up, whoever needed the space. Must not throw. */
  onGivenUp: () => void = () => {};
  /**
   * Frees space that is cheaper to give up than the reserve, and resolves with whether there was
   * any.
   *
   * @internal
   */
  freeOther: () => Promise<boolean> = () => Promise.resolve(false);
  readonly #disk: Disk;
  readonly #serial = new SerialQueue();
  readonly #leftovers: Leftovers;
  readonly #bytesMax: number;
  #bytes: number;
  #isWhole: boolean;
  /** Undefined unless it grows. */
  #estimate: SnapshotEstimate | undefined;
  /** The last length to which it could not grow. */
  #refusedBytes = 0;
  /** How many calls are waiting to give it up. */
  #wanted = 0;
  #isClosed = false;

  /** Use `openReserve`, which looks for the file. */
  constructor(disk: Disk, bytes: number, isWhole: boolean, bytesMax: number = bytes) {
    this.#disk = disk;
    this.#leftovers = new Leftovers(disk);
    this.#bytes = bytes;
    this.#bytesMax = bytesMax;
    this.#isWhole = isWhole;
  }

  /**
   * The size of the reserve when it is whole, in bytes. With 0 there is no reserve, and it counts
   * as whole.
   */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Whether the log has outgrown the reserve, and `grow` has not already failed to reach the size
   * that is needed. @internal
   */
  get isOutgrown(): boolean {
    if (!this.#isWhole || this.#bytes === this.#bytesMax) return false;
    const bytes = this.#lengthFor("soon");
    return bytes > this.#bytes && bytes !== this.#refusedBytes;
  }

  /** How many bytes of the reserve `shrink` could free. @internal */
  get looseBytes(): number {
    return this.#isWhole && this.#estimate !== undefined ? Math.max(0, this.#bytes - stepBytes) : 0;
  }

  /** Makes the size of the reserve depend on `estimate`. Called by `openWal`. @internal */
  follow(estimate: SnapshotEstimate): void {
    this.#estimate = estimate;
  }

  /** Whether the whole reserve is on the disk. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /**
   * Frees the reserved space for whoever needs it, and then resolves with whether there was any.
   * Rejects with the error of the disk.
   */
  async giveUp(): Promise<boolean> {
    this.#wanted++;
    try {
      return await this.#serial.take(async () => {
        const hasFreed = await this.freeOther();
        if (!this.#leftovers.isEmpty) await this.#leftovers.sweep();
        if (!this.#isWhole || this.bytes === 0 || this.#isClosed) return hasFreed;
        this.#isWhole = false;
        try {
          await removeFile(this.#disk, reserveName);
        } catch (error) {
          this.#isWhole = true;
          throw error;
        }
        // Some file systems free the space of a file only when its removal is durable.
        await syncNames(this.#disk).catch(ignorePassingDiskError);
        this.onGivenUp();
        return true;
      });
    } finally {
      this.#wanted--;
    }
  }

  /**
   * Runs `work`. If it finds the disk full, frees other space or else the reserve, and runs it
   * again.
   */
  async lend<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      if (await this.freeOther()) return await this.lend(work);
      if (!(await this.giveUp())) throw error;
      return await work();
    }
  }

  /**
   * Takes the reserved space back, all of it or none, and resolves with whether the reserve is
   * whole. It is not if there is too little space, or if somebody needs the space at once. A reserve
   * that grows begins again with the size that a snapshot needs now. Rejects with any other error
   * of the disk.
   */
  async restore(): Promise<boolean> {
    return await this.#serial.take(async () => {
      if (this.#isWhole || this.#isClosed) return this.#isWhole;
      await this.freeOther();
      this.#bytes = this.#lengthFor("now");
      this.#refusedBytes = 0;
      const failure = await this.#leftovers.sweep();
      if (failure !== undefined) throw failure;
      try {
        const fill = (made: DiskFile): Promise<void> => this.#fill(made, 0, this.#bytes);
        const file = await makeFile(this.#disk, reserveName, fill);
        await closeUnneeded(file);
      } catch (error) {
        if (isDiskFull(error)) return false;
        this.#leftovers.add(temporaryName(reserveName));
        // The file may have its name already. It does not count as the reserve, so it must not keep the space.
        this.#leftovers.add(reserveName);
        throw error;
      }
      this.#isWhole = true;
      return true;
    });
  }

  /**
   * Takes more space for as long as `isOutgrown` is true. Resolves with false if there is too
   * little space; the reserve is then whole at its present size. Rejects with any other error of the
   * disk.
   *
   * @internal
   */
  async grow(): Promise<boolean> {
    // Step by step, so that a new limit counts at once.
    while (this.isOutgrown && !this.#isClosed) {
      if (await this.#serial.take(() => this.#growBy(growthBytes))) continue;
      if (!(await this.freeOther())) return false;
      this.#refusedBytes = 0;
    }
    return true;
  }

  /**
   * Grows as `grow` does, but by no more than a mebibyte. After a refusal, `isOutgrown` is still
   * true. @internal
   */
  async growSlightly(): Promise<boolean> {
    const hasGrown = await this.#serial.take(() => this.#growBy(chunkBytes));
    if (!hasGrown) this.#refusedBytes = 0;
    return hasGrown;
  }

  /**
   * Frees the space that a growing reserve has beyond `limitBytes`. The reserve stays whole.
   * Rejects as `grow` does.
   *
   * @internal
   */
  async shrink(): Promise<void> {
    await this.#serial.take(async () => {
      if (this.looseBytes === 0 || this.#bytes <= this.#limit() || this.#isClosed) return;
      await this.#withFile(async (file) => {
        this.#bytes = Math.min(this.#bytes, this.#limit());
        await this.#cutBack(file);
      });
    });
  }

  /**
   * Stops the reserve from taking or giving up any more space, and leaves the space as it is.
   * Resolves when nothing is left running.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#serial.take(async () => {});
  }

  async #growBy(addedBytes: number): Promise<boolean> {
    if (!this.isOutgrown || this.#isClosed) return true;
    const wanted = this.#lengthFor("soon");
    const bytes = Math.min(wanted, this.#bytes + addedBytes);
    const hasGrown = await this.#withFile(async (file) => {
      try {
        await this.#fill(file, this.#bytes, bytes);
        this.#bytes = bytes;
        return true;
      } catch (error) {
        if (!isDiskFull(error)) throw error;
        this.#refusedBytes = wanted;
        await this.#cutBack(file);
        return false;
      }
    });
    return hasGrown ?? false;
  }

  #lengthFor(when: keyof SnapshotEstimate): number {
    const bytes = this.#estimate?.[when]() ?? this.#bytesMax;
    const limit = when === "soon" ? this.#limit() : Infinity;
    return Math.min(this.#bytesMax, limit, roundUp(bytes + 1, stepBytes));
  }

  #limit(): number {
    return Math.max(1, Math.floor(this.limitBytes / stepBytes)) * stepBytes;
  }

  /** Resolves with what `use` makes of the file; with undefined if it is gone, which counts as given up. */
  async #withFile<T>(use: (file: DiskFile) => Promise<T>): Promise<T | undefined> {
    const file = await this.#disk
      .open(reserveName)
      .catch((error: unknown) => this.#unlessGone(error));
    if (file === undefined) {
      this.#isWhole = false;
      this.onGivenUp();
      return undefined;
    }
    try {
      return await use(file);
    } finally {
      await file.close();
    }
  }

  /** Throws `error`, unless the file is gone: somebody who needed space may have deleted it. */
  async #unlessGone(error: unknown): Promise<undefined> {
    if (!(await isGone(this.#disk, reserveName))) throw error;
  }

  /** Frees what the file has beyond its length. If even that needs space, it goes with the reserve. */
  async #cutBack(file: DiskFile): Promise<void> {
    try {
      await file.truncate(this.#bytes);
      await file.sync();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  /** Writes bytes that no file system can compress, from `start` to `end`. */
  async #fill(file: DiskFile, start: number, end: number): Promise<void> {
    const bytes = end + this.spareBytes;
    const chunk = noise(Math.min(bytes - start, chunkBytes), end);
    for (let offset = start; offset < bytes; offset += chunk.length) {
      if (this.#wanted > 0 || this.#isClosed) {
        throw new RaftError("disk_full", "the room is needed elsewhere");
      }
      await file.write(offset, [chunk.subarray(0, Math.min(chunk.length, bytes - offset))]);
      await file.sync();
    }
    if (bytes > end) {
      await file.truncate(end);
      await file.sync();
    }
  }
}

/**
 * Finds the reserve on `disk`, and removes it if it is unfinished or not `bytes` long; one that `grows` may
 * be shorter. Creates nothing. The caller syncs the directory. Rejects with what the disk rejects with.
 */
export async function openReserve(disk: Disk, bytes: number, grows = false): Promise<Reserve> {
  const names = await disk.list();
  const temporary = temporaryName(reserveName);
  if (names.includes(temporary)) await disk.remove(temporary);
  if (!names.includes(reserveName)) return new Reserve(disk, bytes, bytes === 0);
  const found = await withFile(disk, reserveName, (file) => file.size());
  if (grows && found > 0 && found < bytes) return new Reserve(disk, found, true, bytes);
  if (found !== bytes) await disk.remove(reserveName);
  return new Reserve(disk, bytes, found === bytes || bytes === 0);
}

/**
 * Does `work` on the disk of a log that is not open. If that finds the disk full, removes the
 * reserve, if there is one, and tries once more.
 */
export async function lendReserve<T>(disk: Disk, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!isDiskFull(error) || !(await disk.list()).includes(reserveName)) throw error;
    await disk.remove(reserveName);
    await syncNames(disk);
    return await work();
  }
}

/** The steps of a reserve begin at so many places in the noise, so that they rarely have equal blocks. */
const shiftCount = 4093;

/** All reserves share these bytes, since new ones for each step cost a young log 4 % of its work. */
let sharedNoise: Uint8Array | undefined;

/** Bytes without a pattern, the same for the same `seed`. Nobody may change them. */
function noise(length: number, seed: number): Uint8Array {
  const start = seed % shiftCount;
  if (sharedNoise === undefined || sharedNoise.length < start + length) {
    sharedNoise = newNoise(shiftCount + Math.min(2 * length, chunkBytes));
  }
  return sharedNoise.subarray(start, start + length);
}

function newNoise(length: number): Uint8Array {
  const count = Math.ceil(length / 4);
  const words = new Int32Array(count);
  // Marsaglia's xorshift, whose state must not be 0.
  for (let place = 0, state = 0x9e3779b1 | 0; place < count; place++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    words[place] = state;
  }
  return new Uint8Array(words.buffer, 0, length);
}
