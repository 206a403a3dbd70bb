import { checkWanted } from "../options/abort-signal.ts";
import type { Disk, DiskFile } from "../api/ports.ts";
import type { AbortSignalLike } from "../api/replica.ts";

/**
 * The disk of a replica that is being started. Most of that time is spent on reading, which leaves nothing
 * behind. So once the start is aborted, reads are refused as `aborted`, while any work that writes runs to
 * its end.
 */
export class StartDisk implements Required<Omit<Disk, "saveOutside" | "lockForReplica">> {
  readonly #disk: Disk;
  readonly #signal: AbortSignalLike | undefined;
  /** How many operations that must not be left half-done are in progress. */
  #unbrokenCount = 0;
  #isReleased = false;

  constructor(disk: Disk, signal: AbortSignalLike | undefined) {
    this.#disk = disk;
    this.#signal = signal;
  }

  get opensTwice(): boolean {
    return this.#disk.opensTwice === true;
  }

  /** Does `work`, which writes what it reads, so none of its reads is refused. */
  async unbroken<T>(work: () => Promise<T>): Promise<T> {
    this.#unbrokenCount++;
    try {
      return await work();
    } finally {
      this.#unbrokenCount--;
    }
  }

  /** Refuses nothing any more: the replica has started. */
  release(): void {
    this.#isReleased = true;
  }

  list(): Promise<readonly string[]> {
    return this.#disk.list();
  }

  create(name: string): Promise<DiskFile> {
    return this.#disk.create(name);
  }

  open(name: string): Promise<DiskFile> {
    const opening = this.#disk.open(name);
    if (this.#signal === undefined || this.#isReleased) return opening;
    return opening.then((file) => this.#watched(file));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(from, to);
  }

  remove(name: string): Promise<void> {
    return this.#disk.remove(name);
  }

  syncDirectory(): Promise<void> {
    return this.#disk.syncDirectory();
  }

  isOutOfFiles(): Promise<boolean> {
    return this.#disk.isOutOfFiles?.() ?? Promise.resolve(false);
  }

  freeBytes(): Promise<number> {
    return this.#disk.freeBytes?.() ?? Promise.resolve(Infinity);
  }

  #watched(file: DiskFile): DiskFile {
    return {
      read: async (offset, length) => {
        if (!this.#isReleased && this.#unbrokenCount === 0) checkWanted(this.#signal);
        return await file.read(offset, length);
      },
      size: () => file.size(),
      write: (offset, chunks) => file.write(offset, chunks),
      sync: () => file.sync(),
      writeSynced: (offset, chunks, fill) => file.writeSynced(offset, chunks, fill),
      memoryFor: (offset, length) => file.memoryFor?.(offset, length),
      truncate: (size) => file.truncate(size),
      statLinks: async () => file.statLinks?.(),
      close: () => file.close(),
    };
  }
}
