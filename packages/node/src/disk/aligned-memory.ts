import { ignoreError } from "@quorate/core";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import type { FileCalls } from "./file-calls.ts";

/** The unit of direct writes: a page of the cache, which a write through the cache rewrites whole as well. */
export const blockBytes = 4096;
/** The length of the shortest buffers. */
export const shortBytes: number = 16 * 1024;
/** The length of the longest buffers. Only what is used of a buffer costs memory. */
export const longBytes: number = 5 * 1024 * 1024;
/** Short buffers are cut from an allocation of this length. */
const slabBytes = 256 * 1024;
/** How much of the buffers of one length may wait for their next use. Short ones all do. */
const freeBytesMax = 16 * 1024 * 1024;
/** Allocations are aligned to this. */
const allocationBytes = 16;

/** An open file that takes direct reads, and has at least one block. */
interface Probe {
  readonly calls: FileCalls;
  readonly fd: number;
  readonly path: string;
}

/** The buffers of one length. */
interface Shelf {
  readonly bytes: number;
  readonly free: Buffer[];
  /** Set while more are being allocated. Resolves with whether that worked. */
  restocking: Promise<boolean> | undefined;
}

/** Buffers that are aligned as direct writes need it, for any number of files. */
export class AlignedMemory {
  readonly #shelves: readonly Shelf[] = [shortBytes, slabBytes, longBytes / 4, longBytes].map(
    (bytes) => {
      return { bytes, free: [], restocking: undefined };
    },
  );
  #userCount = 0;

  /** A file begins to use it. */
  join(): void {
    this.#userCount++;
  }

  /** A file has given back all that it had. After the last one, no memory is held. */
  leave(): void {
    if (--this.#userCount === 0) for (const { free } of this.#shelves) free.length = 0;
  }

  /** A buffer of at least `bytes`, with any content, if one is free. */
  take(bytes: number): Buffer | undefined {
    return this.#shelfFor(bytes)?.free.pop();
  }

  /** Like `take`, but allocates one if necessary. Undefined if that fails. */
  async get(bytes: number, probe: Probe): Promise<Buffer | undefined> {
    const shelf = this.#shelfFor(bytes);
    if (shelf === undefined) return undefined;
    while (shelf.free.length === 0) {
      const isOwn = shelf.restocking === undefined;
      shelf.restocking ??= restock(shelf, probe).finally(() => (shelf.restocking = undefined));
      if (!(await shelf.restocking) && isOwn) return undefined;
    }
    return shelf.free.pop();
  }

  /** Takes back a buffer that nothing refers to any more. */
  giveBack(buffer: Buffer): void {
    const free = this.#shelfFor(buffer.length)?.free ?? [];
    if (buffer.length === shortBytes || (free.length + 1) * buffer.length <= freeBytesMax) {
      free.push(buffer);
    }
  }

  #shelfFor(bytes: number): Shelf | undefined {
    for (const shelf of this.#shelves) if (bytes <= shelf.bytes) return shelf;
    return undefined;
  }
}

async function restock({ bytes, free }: Shelf, probe: Probe): Promise<boolean> {
  // Without memory, or if the reads fail, there is still the cache.
  const memory = await allocate(Math.max(bytes, slabBytes), probe).catch(ignoreError);
  if (memory === undefined) return false;
  for (let start = 0; start < memory.length; start += bytes) {
    free.push(memory.subarray(start, start + bytes));
  }
  return true;
}

/**
 * JavaScript does not tell addresses. So the first block of a file is read to one place after another, until
 * the system takes one.
 */
async function allocate(bytes: number, probe: Probe): Promise<Buffer | undefined> {
  const memory = probe.calls.needsSharedMemory
    ? Buffer.from(new SharedArrayBuffer(bytes + blockBytes))
    : Buffer.allocUnsafeSlow(bytes + blockBytes);
  // Downwards: large allocations tend to begin just after the start of a page, so the first try is a page.
  for (let start = blockBytes - allocationBytes; start >= 0; start -= allocationBytes) {
    if (await readsTo(probe, memory, start)) return memory.subarray(start, start + bytes);
  }
  return undefined;
}

/** Whether the first block of the file can be read to `start` of `memory`. */
function readsTo({ calls, fd, path }: Probe, memory: Buffer, start: number): Promise<boolean> {
  return new Promise((done, fail) => {
    calls.call("read", [fd, memory, start, blockBytes, 0], (error, count) => {
      if (!error || systemCode(error) === "EINVAL") done(!error && count === blockBytes);
      else fail(storageError(`read ${path}`, error));
    });
  });
}
