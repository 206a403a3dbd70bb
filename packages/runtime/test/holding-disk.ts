import type { Disk, DiskFile } from "@quorate/runtime";

/** A disk whose syncs and reads can be held up, and are counted. */
export class HoldingDisk implements Disk {
  holdsSyncs = false;
  holdsReads = false;
  heldReadCount = 0;
  syncCount = 0;
  openFileCount = 0;
  /** It does not tell, unless a test sets this. */
  declare freeBytes?: () => Promise<number>;
  /** Each sync of a file waits for this first, if a test sets it. */
  beforeSync: (() => Promise<void>) | undefined;
  readonly #inner: Disk;
  #held: (() => void)[] = [];

  constructor(inner: Disk) {
    this.#inner = inner;
  }

  get opensTwice(): boolean {
    return this.#inner.opensTwice === true;
  }

  /** Lets held syncs and reads go on; later ones are not held. */
  release(): void {
    this.holdsSyncs = false;
    this.holdsReads = false;
    const held = this.#held;
    this.#held = [];
    for (const resume of held) resume();
  }

  list(): Promise<readonly string[]> {
    return this.#inner.list();
  }

  async create(name: string): Promise<DiskFile> {
    return this.#wrap(await this.#inner.create(name));
  }

  async open(name: string): Promise<DiskFile> {
    return this.#wrap(await this.#inner.open(name));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#inner.rename(from, to);
  }

  remove(name: string): Promise<void> {
    return this.#inner.remove(name);
  }

  syncDirectory(): Promise<void> {
    return this.#inner.syncDirectory();
  }

  #wrap(file: DiskFile): DiskFile {
    this.openFileCount++;
    const sync = async (): Promise<void> => {
      this.syncCount++;
      if (this.holdsSyncs) await new Promise<void>((resolve) => this.#held.push(resolve));
      if (this.beforeSync !== undefined) await this.beforeSync();
      await file.sync();
    };
    return {
      size: () => file.size(),
      read: (offset, length) => {
        if (!this.holdsReads) return file.read(offset, length);
        this.heldReadCount++;
        const held = new Promise<void>((resolve) => this.#held.push(resolve));
        return held.then(() => file.read(offset, length));
      },
      write: (offset, chunks) => file.write(offset, chunks),
      truncate: (size) => file.truncate(size),
      close: () => {
        this.openFileCount--;
        return file.close();
      },
      sync,
      writeSynced: async (offset, chunks) => {
        await file.write(offset, chunks);
        await sync();
      },
    };
  }
}
