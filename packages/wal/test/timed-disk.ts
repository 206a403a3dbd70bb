import type { Disk, DiskFile } from "../src/files/disk.ts";

/**
 * A disk that stores nothing and only takes time, on Vitest's fake timers. All files share its rate, in
 * the order of their calls. A sync then takes `syncMs`, during which other syncs go on.
 */
export class TimedDisk implements Disk {
  syncMs: number;
  bytesPerMs: number;
  syncCount = 0;
  #idleAt = 0;

  constructor(syncMs: number, bytesPerMs: number) {
    this.syncMs = syncMs;
    this.bytesPerMs = bytesPerMs;
  }

  async list(): Promise<string[]> {
    return [];
  }

  async create(): Promise<DiskFile> {
    let unsyncedBytes = 0;
    return {
      size: async () => 0,
      read: async () => new Uint8Array(0),
      write: async (_, chunks) => void (unsyncedBytes += lengthOf(chunks)),
      sync: () => {
        const bytes = unsyncedBytes;
        unsyncedBytes = 0;
        return this.#sync(bytes);
      },
      writeSynced: (_, chunks) => this.#sync(lengthOf(chunks)),
      fillSynced: (_, length) => this.#sync(length),
      truncate: async () => {},
      close: async () => {},
    };
  }

  open(): Promise<DiskFile> {
    return this.create();
  }

  async rename(): Promise<void> {}

  async remove(): Promise<void> {}

  syncDirectory(): Promise<void> {
    return this.#sync(0);
  }

  #sync(bytes: number): Promise<void> {
    const now = Date.now();
    this.syncCount++;
    this.#idleAt = Math.max(now, this.#idleAt) + bytes / this.bytesPerMs;
    return new Promise((resolve) => setTimeout(resolve, this.#idleAt - now + this.syncMs));
  }
}

function lengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0);
}
