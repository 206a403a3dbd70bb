import { isDiskFull } from "@quorate/core";
import type { Disk } from "../files/disk.ts";
import { ignorePassingDiskError, isPassingDiskError, syncNames } from "../files/failure.ts";
import type { Lifecycle } from "../files/lifecycle.ts";
import { temporaryName } from "../files/name.ts";
import { type Leftovers, removeFile } from "../files/removal.ts";
import { SerialQueue } from "../files/serial-queue.ts";
import { type KeptFile, reusableBytes, type Segment } from "./file.ts";

/**
 * The files of compacted segments that later ones will use: filling a new file would write every byte of the
 * log twice. They have temporary names, so they are no part of the log, and the next start removes them.
 *
 * Calls may overlap, and are serialized. A file waits for its new name outside of that queue, since an append may
 * wait for `take`. An error that is not a passing one ends the life of the log.
 */
export class KeptFiles {
  readonly #disk: Disk;
  readonly #lifecycle: Lifecycle;
  readonly #leftovers: Leftovers;
  readonly #serial = new SerialQueue();
  /** The oldest first. */
  readonly #files: KeptFile[] = [];
  #bytes = 0;

  constructor(disk: Disk, lifecycle: Lifecycle, leftovers: Leftovers) {
    this.#disk = disk;
    this.#lifecycle = lifecycle;
    this.#leftovers = leftovers;
  }

  /** The total length of the kept files, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Gives the file of `segment` a temporary name, for `keep`. Resolves with undefined if that fails. */
  async rename(segment: Segment): Promise<KeptFile | undefined> {
    const file = { name: temporaryName(segment.name), size: reusableBytes(segment) };
    try {
      await this.#disk.rename(segment.name, file.name);
      return file;
    } catch (error) {
      if (isDiskFull(error)) return undefined;
      if (!isPassingDiskError(error)) throw this.#failure(error);
      this.#leftovers.add(file.name);
      return undefined;
    }
  }

  /** Keeps a renamed `file` once `sync` has made its new name durable. */
  async keep(file: KeptFile, sync: () => Promise<void>): Promise<void> {
    try {
      // Before the file changes: a crash must not bring it back under its old name.
      await sync();
    } catch (error) {
      this.#leftovers.add(file.name);
      throw this.#failure(error);
    }
    await this.#inTurn(async () => {
      this.#files.push(file);
      this.#bytes += file.size;
    });
  }

  /**
   * Hands over the first file of `least` to `most` bytes, if there is one. Those before it are removed. After
   * a transient error, it hands over none, so that a file which cannot be removed does not hold up the log.
   */
  take(least: number, most: number): Promise<KeptFile | undefined> {
    return this.#inTurn(async () => {
      const names = this.#files.length === 0 ? [] : await this.#disk.list();
      const place = this.#files.findIndex(({ name, size }) => {
        return least <= size && size <= most && names.includes(name);
      });
      await this.#removeFirst(place < 0 ? this.#files.length : place);
      return this.#shift();
    }).catch(ignorePassingDiskError);
  }

  /** Removes all but the last `count`. Resolves with whether there were others. */
  drop(count = 0): Promise<boolean> {
    return this.#inTurn(async () => {
      // Whoever needs the space of kept files needs that of the leftovers, too.
      if (!this.#leftovers.isEmpty) await this.#leftovers.sweep();
      return await this.#removeFirst(this.#files.length - count);
    });
  }

  async #removeFirst(count: number): Promise<boolean> {
    if (count <= 0) return false;
    // Somebody who needed space may have deleted one.
    const names = await this.#disk.list();
    for (const { name } of this.#files.slice(0, count)) {
      if (names.includes(name)) await removeFile(this.#disk, name);
      this.#shift();
    }
    // Some file systems free the space of a file only when its removal is durable.
    await syncNames(this.#disk).catch(ignorePassingDiskError);
    return true;
  }

  #shift(): KeptFile | undefined {
    const file = this.#files.shift();
    this.#bytes -= file?.size ?? 0;
    return file;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.#serial.take(work).catch((error: unknown) => {
      throw this.#failure(error);
    });
  }

  /** What to throw for `error`. */
  #failure(error: unknown): unknown {
    if (isPassingDiskError(error)) return error;
    this.#files.length = 0;
    this.#bytes = 0;
    return this.#lifecycle.fail(error, "keeping the files of the log failed");
  }
}
