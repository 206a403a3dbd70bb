import { ignoreError, orElse } from "@quorate/core";
import type { DiskFile } from "@quorate/runtime";
import type { FileLinks } from "@quorate/wal";

/**
 * A segment of the log, which is prepared or read on another thread than the log's. With its first batch it
 * moves to the log's thread for good, where no snapshot is ever ahead of an append. A segment that is only
 * read is never opened there, so a read waits for no append.
 */
export class SegmentFile implements Required<DiskFile> {
  #file: Required<DiskFile>;
  /** Opens the handle on the log's thread. Undefined once that has been tried. */
  #open: (() => Promise<Required<DiskFile>>) | undefined;
  #appending: Required<DiskFile> | undefined;
  /** Set once the first handle is being closed. */
  #leaving: Promise<void> | undefined;

  constructor(first: Required<DiskFile>, open: () => Promise<Required<DiskFile>>) {
    this.#file = first;
    this.#open = open;
  }

  /** Opens the second handle. If that fails, as for want of descriptors, the first takes the appends too. */
  async openForAppends(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    this.#appending ??= await open?.().catch(orElse(undefined));
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  read(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array> {
    return this.#file.read(offset, length, spare);
  }

  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#file.write(offset, chunks);
  }

  /** Only a batch comes with `fill`. */
  writeSynced(offset: number, chunks: readonly Uint8Array[], fill?: Uint8Array): Promise<void> {
    if (fill !== undefined && this.#open !== undefined) {
      return this.openForAppends().then(() => this.writeSynced(offset, chunks, fill));
    }
    if (fill !== undefined && this.#appending !== undefined && this.#leaving === undefined) {
      // All that was written through the first handle is either durable, or synced through the second.
      this.#leaving = this.#file.close().catch(ignoreError);
      this.#file = this.#appending;
    }
    return this.#file.writeSynced(offset, chunks, fill);
  }

  memoryFor(offset: number, length: number): Uint8Array | undefined {
    return (this.#appending ?? this.#file).memoryFor(offset, length);
  }

  fillSynced(offset: number, length: number, fill: Uint8Array): Promise<void> {
    return this.#file.fillSynced(offset, length, fill);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  truncate(size: number): Promise<void> {
    return this.#file.truncate(size);
  }

  statLinks(): Promise<FileLinks | undefined> {
    return (this.#appending ?? this.#file).statLinks();
  }

  /** The log's thread goes first, since it takes long to close the last handle of a removed file. */
  async close(): Promise<void> {
    try {
      await this.#appending?.close();
    } finally {
      await (this.#leaving ?? this.#file.close());
    }
  }
}
