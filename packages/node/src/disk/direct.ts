import fs from "node:fs";
import { storageError, systemCode } from "../system/storage-error.ts";

/** The unit of direct writes: a page of the cache, which a write through the cache rewrites whole as well. */
const blockBytes = 4096;
/** The most that one direct write takes. Only what is used of it costs memory. */
const memoryBytes = 5 * 1024 * 1024;
/** Short writes follow one another through this much memory before they begin at its start again. */
const slideBytes = 128 * 1024;
/** How much memory is filled in order to fill any length of a file. */
export const fillPieceBytes: number = 256 * 1024;
/** Allocations are aligned to this. */
const allocationBytes = 16;

/** The numbers by which Linux tells ext4 and XFS. Others emulate direct writes, or are slower with them. */
const fileSystems: ReadonlySet<number> = new Set([0xef53, 0x58465342]);

/** Whether files in `directory` are better written without the page cache, and may be. */
export function takesDirectWrites(directory: string): Promise<boolean> {
  return new Promise((done) => {
    if (process.platform !== "linux" || !(fs.constants.O_DIRECT > 0)) return done(false);
    if (process.env["QUORATE_DIRECT_WRITES"]?.trim() === "0") return done(false);
    fs.statfs(directory, (error, stats) => done(!error && fileSystems.has(stats.type)));
  });
}

/** What a direct writer needs of its file. */
export interface DirectHost {
  readonly path: string;
  /** Aligned memory that a closed file of the same disk has left. */
  readonly spare: Buffer[];
  size(): Promise<number>;
  readCached(offset: number, length: number): Promise<Uint8Array>;
  /** Writes durably through the cache. */
  writeCached(offset: number, chunks: readonly Uint8Array[]): Promise<void>;
}

/**
 * Fills a file, and writes over its fill from start to end, past the page cache: that takes half the
 * processor time, and a log is read only at a start. Each write is durable when it completes.
 *
 * The disk takes whole blocks, from aligned memory. So a write begins with what its first block holds
 * already, and ends with fill: the same bytes that the cache would send. What the system refuses, or takes
 * only in part, is written through the cache; a write that fails is not. Calls are made one at a time.
 */
export class DirectWriter {
  /** The file, opened with `O_DIRECT` and `O_DSYNC`. */
  readonly fd: number;
  readonly #host: DirectHost;
  /** Aligned as the disk needs it; undefined until first needed. */
  #memory: Buffer | undefined;
  #isRefused = false;
  /** The offset in the file at which the next write is expected; -1 if none is. */
  #end = -1;
  /** Where that is in memory. What comes before it in its block is there too. */
  #place = 0;
  /** Where the last whole block of the file ends. */
  #limit = 0;
  /** What `memoryFor` returned for that write. */
  #lent: Uint8Array | undefined;

  constructor(fd: number, host: DirectHost) {
    this.fd = fd;
    this.#host = host;
  }

  /** The file is changed in another way. */
  forget(): void {
    this.#end = -1;
    this.#lent = undefined;
  }

  /** Leaves the memory to the next file. */
  release(): void {
    const { spare } = this.#host;
    if (this.#memory !== undefined && spare.length === 0) spare.push(this.#memory);
    this.#refuse();
  }

  /** Memory from which `write` takes `length` bytes for `offset` without a copy, if there is any. */
  memoryFor(offset: number, length: number): Uint8Array | undefined {
    const memory = this.#memory;
    const headBytes = offset % blockBytes;
    if (memory === undefined || !this.#goBackTo(offset)) return undefined;
    if (offset + length > this.#limit || headBytes + length > memoryBytes) return undefined;
    if (this.#place > slideBytes || this.#place + length > memoryBytes) {
      memory.copyWithin(0, this.#place - headBytes, this.#place);
      this.#place = headBytes;
    }
    this.#lent = new Uint8Array(memory.buffer, memory.byteOffset + this.#place, length);
    return this.#lent;
  }

  /** Writes `bytes` at `offset`, from where on the file holds nothing but `fill`. */
  write(offset: number, bytes: Uint8Array, fill: Uint8Array): Promise<void> {
    const memory = this.#memory;
    if (memory === undefined || bytes !== this.#lent || offset !== this.#end) {
      return this.#writeCopy(offset, bytes, fill);
    }
    return new Promise((done, fail) => {
      const headBytes = offset % blockBytes;
      const start = this.#place - headBytes;
      const length = Math.ceil((headBytes + bytes.length) / blockBytes) * blockBytes;
      memory.fill(fill, this.#place + bytes.length, start + length);
      fs.write(this.fd, memory, start, length, offset - headBytes, (error, count) => {
        if (this.#hasFailed(error)) return fail(storageError(`write ${this.#host.path}`, error));
        if (error || count !== length) return done(this.#host.writeCached(offset, [bytes]));
        this.#end += bytes.length;
        this.#place += bytes.length;
        this.#lent = undefined;
        done();
      });
    });
  }

  /**
   * Writes `length` bytes of `fill` at `offset`. Resolves with false if that is left to the caller. If the
   * file grows, its length is durable only after a sync.
   */
  async fill(offset: number, length: number, fill: Uint8Array): Promise<boolean> {
    this.forget();
    if (offset === 0 || offset % blockBytes !== 0 || length % blockBytes !== 0) return false;
    const memory = await this.#alignedMemory();
    if (memory === undefined) return false;
    const pieces = repeated(memory.subarray(0, fillPieceBytes).fill(fill), length);
    return await new Promise((done, fail) => {
      fs.writev(this.fd, pieces, offset, (error, count) => {
        if (this.#hasFailed(error)) fail(storageError(`write ${this.#host.path}`, error));
        else done(!error && count === length);
      });
    });
  }

  /** Like `write`, for bytes that are not in their place, or too many for the memory. */
  async #writeCopy(offset: number, given: Uint8Array, fill: Uint8Array): Promise<void> {
    const bytes = given.buffer === this.#memory?.buffer ? new Uint8Array(given) : given;
    if (!this.#goBackTo(offset)) await this.#beginAt(offset, bytes.length);
    for (let done = 0; done < bytes.length;) {
      const at = offset + done;
      const part = bytes.subarray(done, done + memoryBytes - (at % blockBytes));
      const place = this.memoryFor(at, part.length);
      if (place === undefined) return await this.#host.writeCached(at, [bytes.subarray(done)]);
      place.set(part);
      await this.write(at, place, fill);
      done += part.length;
    }
  }

  /** Expects the next write at `offset`, if the start of its block is still in memory. */
  #goBackTo(offset: number): boolean {
    const back = this.#end - offset;
    if (back < 0 || back > this.#place) return false;
    this.#end = offset;
    this.#place -= back;
    return true;
  }

  /** Expects the next write at `offset`, if `length` bytes there lie in whole blocks of the file. */
  async #beginAt(offset: number, length: number): Promise<void> {
    this.forget();
    if (this.#isRefused) return;
    const size = await this.#host.size();
    this.#limit = size - (size % blockBytes);
    if (offset + length > this.#limit) return;
    const memory = await this.#alignedMemory();
    const headBytes = offset % blockBytes;
    if (memory === undefined) return;
    // Not a direct read: if the process forks meanwhile, that may land in the memory of the child (open(2)).
    const head = await this.#host.readCached(offset - headBytes, headBytes);
    if (head.length < headBytes) return;
    memory.set(head);
    this.#end = offset;
    this.#place = headBytes;
  }

  /** The memory of this file; undefined if it takes no direct writes. */
  async #alignedMemory(): Promise<Buffer | undefined> {
    if (this.#isRefused) return undefined;
    this.#memory ??= this.#host.spare.pop();
    if (this.#memory !== undefined) return this.#memory;
    // Without memory, or if the reads fail, there is still the cache.
    this.#memory = await this.#findMemory().catch(() => undefined);
    if (this.#memory === undefined) this.#refuse();
    return this.#memory;
  }

  /**
   * JavaScript does not tell addresses. So the first block of the file is read to one place after another,
   * until the system takes one.
   */
  async #findMemory(): Promise<Buffer | undefined> {
    const memory = Buffer.allocUnsafeSlow(memoryBytes + blockBytes);
    // Downwards: large allocations tend to begin just after the start of a page, so the first try is a page.
    for (let start = blockBytes - allocationBytes; start >= 0; start -= allocationBytes) {
      if (!(await this.#readsTo(memory, start))) continue;
      return memory.subarray(start, start + memoryBytes);
    }
    return undefined;
  }

  /** Whether the first block of the file can be read to `start` of `memory`. */
  #readsTo(memory: Buffer, start: number): Promise<boolean> {
    return new Promise((done, fail) => {
      fs.read(this.fd, memory, start, blockBytes, 0, (error, count) => {
        if (!error || systemCode(error) === "EINVAL") done(!error && count === blockBytes);
        else fail(storageError(`read ${this.#host.path}`, error));
      });
    });
  }

  /** Whether a write has failed. Not if the system takes none of its kind: then none is tried again. */
  #hasFailed(error: Error | null | undefined): boolean {
    if (!error) return false;
    if (systemCode(error) !== "EINVAL") return true;
    this.#refuse();
    return false;
  }

  #refuse(): void {
    this.forget();
    this.#isRefused = true;
    this.#memory = undefined;
  }
}

/** `length` bytes of `piece` over and over, without a copy. */
export function repeated(piece: Uint8Array, length: number): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let rest = length; rest > 0; rest -= piece.length) pieces.push(piece.subarray(0, rest));
  return pieces;
}
