import { ignoreError } from "@quorate/core";
import type { DiskFile } from "@quorate/runtime";

/**
 * A segment of the log that is open on two threads. It is prepared, or read, on the one for all other files.
 * With its first batch it moves to the log's thread for good, where no snapshot is ever ahead of an append.
 */
export class SegmentFile implements Required<DiskFile> {
  #file: Required<DiskFile>;
  readonly #appending: Required<DiskFile>;
  /** Set once the first handle is being closed. */
  #leaving: Promise<void> | undefined;

  constructor(preparing: Required<DiskFile>, appending: Required<DiskFile>) {
    this.#file = preparing;
    this.#appending = appending;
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
    if (fill !== undefined && this.#leaving === undefined) {
      // All that was written through the first handle is either durable, or synced through the second.
      this.#leaving = this.#file.close().catch(ignoreError);
      this.#file = this.#appending;
    }
    return this.#file.writeSynced(offset, chunks, fill);
  }

  memoryFor(offset: number, length: number): Uint8Array | undefined {
    return this.#appending.memoryFor(offset, length);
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

  /** The log's thread goes first, since it takes long to close the last handle of a removed file. */
  async close(): Promise<void> {
    try {
      await this.#appending.close();
    } finally {
      await (this.#leaving ?? this.#file.close());
    }
  }
}
