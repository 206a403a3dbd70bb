import fs from "node:fs";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { booleanOf, environmentVariable } from "../system/variables.ts";
import { AlignedMemory, blockBytes, longBytes, shortBytes } from "./aligned-memory.ts";
import { dataCalls, type FileCalls } from "./file-calls.ts";

/** How much memory is filled in order to fill any length of a file. */
export const fillBufferBytes: number = 256 * 1024;

/** The numbers by which Linux tells ext4 and XFS. Others emulate direct writes, or are slower with them. */
const fileSystems: ReadonlySet<number> = new Set([0xef53, 0x58465342]);

/** Whether files in `directory` are better written without the page cache, and may be. */
export function takesDirectWrites(directory: string): Promise<boolean> {
  return new Promise((done) => {
    if (process.platform !== "linux" || !(fs.constants.O_DIRECT > 0)) return done(false);
    if (booleanOf(environmentVariable("QUORATE_DIRECT_WRITES")) === false) return done(false);
    dataCalls().call("statfs", [directory], (error, stats) =>
      done(!error && fileSystems.has(stats.type)),
    );
  });
}

/** What a direct writer needs of its file. */
export interface DirectDeps {
  readonly path: string;
  readonly calls: FileCalls;
  size(): Promise<number>;
  readCached(offset: number, length: number): Promise<Uint8Array>;
  /** Writes durably through the cache. */
  writeCached(offset: number, chunks: readonly Uint8Array[]): Promise<void>;
}

/** Shared by all files of the process: a host has a thousand logs, of which few write much at a time. */
const privateMemory = new AlignedMemory();
/** The same for the files of other threads. */
const sharedMemory = new AlignedMemory();

/**
 * Fills a file, and writes over its fill from start to end, past the page cache: that takes half the
 * processor time, and a log is seldom read. Each write is durable when it completes.
 *
 * The disk takes whole blocks, from aligned memory. So a write begins with what its first block holds
 * already, and ends with fill. A file keeps one short buffer, and borrows a longer one for a write
 * that needs it. What the system refuses, or takes only in part, is written through the cache; a write that
 * fails is not. Calls are made one at a time.
 */
export class DirectWriter {
  /** The file, opened with `O_DIRECT` and `O_DSYNC`. */
  readonly fd: number;
  readonly #deps: DirectDeps;
  readonly #aligned: AlignedMemory;
  /** Undefined until it is needed. */
  #own: Buffer | undefined;
  #isRefused = false;
  /** `#own` has the bytes of the file from `#start`, where a block begins, to `#end`; that is -1 if none. */
  #start = 0;
  #end = -1;
  /** Where the last whole block of the file ends. */
  #limit = 0;
  /** What `memoryFor` returned for a write at `#end`. */
  #lent: Uint8Array | undefined;
  /** The buffer that this is in, from the start of its block on, unless that is `#own`. */
  #long: Buffer | undefined;

  constructor(fd: number, deps: DirectDeps) {
    this.fd = fd;
    this.#deps = deps;
    this.#aligned = deps.calls.needsSharedMemory ? sharedMemory : privateMemory;
    this.#aligned.join();
  }

  /** The file is changed in another way. That may be from lent memory, so nobody else gets it. */
  forget(): void {
    if (this.#lent !== undefined && this.#long === undefined) this.#own = undefined;
    this.#end = -1;
    this.#lent = undefined;
    this.#long = undefined;
  }

  /** Leaves the memory to other files. */
  release(): void {
    // This comes first: what is lent stays the caller's, who may write it again through another descriptor.
    this.#refuse();
    if (this.#own !== undefined) this.#aligned.giveBack(this.#own);
    this.#own = undefined;
    this.#aligned.leave();
  }

  /** Memory from which `write` takes `length` bytes for `offset` without a copy, if there is any. */
  memoryFor(offset: number, length: number): Uint8Array | undefined {
    const own = this.#own;
    if (own === undefined || !this.#follows(offset) || offset + length > this.#limit) {
      return undefined;
    }
    const headBytes = offset % blockBytes;
    if (headBytes + length > shortBytes) {
      return this.#lend(offset, length, this.#aligned.take(headBytes + length));
    }
    if (offset + length - this.#start > shortBytes) {
      own.copyWithin(0, offset - headBytes - this.#start, offset - this.#start);
      this.#start = offset - headBytes;
    }
    this.#end = offset;
    this.#long = undefined;
    this.#lent = new Uint8Array(own.buffer, own.byteOffset + offset - this.#start, length);
    return this.#lent;
  }

  /** Writes `bytes` at `offset`. What follows them in the file may be replaced with `fill`. */
  write(offset: number, bytes: Uint8Array, fill: Uint8Array): Promise<void> {
    const memory = this.#long ?? this.#own;
    if (memory === undefined || bytes !== this.#lent || offset !== this.#end) {
      return this.#writeCopy(offset, bytes, fill);
    }
    return new Promise((done, fail) => {
      const headBytes = offset % blockBytes;
      const start = this.#long === undefined ? offset - headBytes - this.#start : 0;
      const length = Math.ceil((headBytes + bytes.length) / blockBytes) * blockBytes;
      memory.fill(fill, start + headBytes + bytes.length, start + length);
      this.#deps.calls.call(
        "write",
        [this.fd, memory, start, length, offset - headBytes],
        (error, count) => {
          if (this.#hasFailed(error)) return fail(storageError(`write ${this.#deps.path}`, error));
          if (error || count !== length) return done(this.#deps.writeCached(offset, [bytes]));
          this.#end = offset + bytes.length;
          this.#lent = undefined;
          if (this.#long !== undefined) this.#giveBack(this.#long, offset - headBytes, length);
          done();
        },
      );
    });
  }

  /**
   * Writes `length` bytes of `fill` at `offset`. Resolves with false if that is left to the caller. If the
   * file grows, its length is durable only after a sync.
   */
  async fill(offset: number, length: number, fill: Uint8Array): Promise<boolean> {
    this.forget();
    if (offset === 0 || offset % blockBytes !== 0 || length % blockBytes !== 0) return false;
    const memory = await this.#get(fillBufferBytes);
    if (memory === undefined) return false;
    const buffers = repeated(memory.fill(fill), length);
    return await new Promise((done, fail) => {
      this.#deps.calls.call("writev", [this.fd, buffers, offset], (error, count) => {
        this.#aligned.giveBack(memory);
        if (this.#hasFailed(error)) fail(storageError(`write ${this.#deps.path}`, error));
        else done(!error && count === length);
      });
    });
  }

  /** Whether what comes before `offset` in its block is in memory. */
  #follows(offset: number): boolean {
    return this.#start <= offset && offset <= this.#end;
  }

  /** Like `memoryFor`, in a `long` buffer. */
  #lend(offset: number, length: number, long: Buffer | undefined): Uint8Array | undefined {
    if (long === undefined) return undefined;
    const headBytes = offset % blockBytes;
    this.#own?.copy(long, 0, offset - headBytes - this.#start, offset - this.#start);
    this.#end = offset;
    this.#long = long;
    this.#lent = new Uint8Array(long.buffer, long.byteOffset + headBytes, length);
    return this.#lent;
  }

  /** Keeps only the last block of the `length` bytes of `long` that were written at `offset`. */
  #giveBack(long: Buffer, offset: number, length: number): void {
    if (this.#own !== undefined) long.copy(this.#own, 0, length - blockBytes, length);
    this.#start = offset + length - blockBytes;
    this.#long = undefined;
    this.#aligned.giveBack(long);
  }

  /** Like `write`, for bytes that are not in their place, or too many for one buffer. */
  async #writeCopy(offset: number, given: Uint8Array, fill: Uint8Array): Promise<void> {
    const bytes = given.buffer === this.#own?.buffer ? new Uint8Array(given) : given;
    if (!this.#follows(offset)) await this.#beginAt(offset, bytes.length);
    for (let done = 0; done < bytes.length;) {
      const at = offset + done;
      const part = bytes.subarray(done, done + longBytes - (at % blockBytes));
      const place = this.memoryFor(at, part.length) ?? (await this.#allocateFor(at, part.length));
      if (place === undefined) return await this.#deps.writeCached(at, [bytes.subarray(done)]);
      place.set(part);
      await this.write(at, place, fill);
      done += part.length;
    }
  }

  /** Like `memoryFor`, if no long buffer is free. */
  async #allocateFor(offset: number, length: number): Promise<Uint8Array | undefined> {
    if (!this.#follows(offset) || offset + length > this.#limit) return undefined;
    return this.#lend(offset, length, await this.#get((offset % blockBytes) + length));
  }

  /** Expects the next write at `offset`, if `length` bytes there lie in whole blocks of the file. */
  async #beginAt(offset: number, length: number): Promise<void> {
    this.forget();
    if (this.#isRefused) return;
    const size = await this.#deps.size();
    this.#limit = size - (size % blockBytes);
    if (offset + length > this.#limit) return;
    this.#own ??= await this.#get(shortBytes);
    if (this.#own === undefined) return;
    const headBytes = offset % blockBytes;
    // Not a direct read: if the process forks meanwhile, that may land in the memory of the child (open(2)).
    const head = await this.#deps.readCached(offset - headBytes, headBytes);
    if (head.length < headBytes) return;
    this.#own.set(head);
    this.#start = offset - headBytes;
    this.#end = offset;
  }

  /** A buffer of at least `bytes`; undefined if this file takes no direct writes. */
  async #get(bytes: number): Promise<Buffer | undefined> {
    if (this.#isRefused) return undefined;
    const { calls, path } = this.#deps;
    const buffer = await this.#aligned.get(bytes, { calls, fd: this.fd, path });
    if (buffer === undefined) this.#refuse();
    return buffer;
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
  }
}

/** `length` bytes of `buffer` over and over, without a copy. */
export function repeated(buffer: Uint8Array, length: number): Uint8Array[] {
  const buffers: Uint8Array[] = [];
  for (let rest = length; rest > 0; rest -= buffer.length) buffers.push(buffer.subarray(0, rest));
  return buffers;
}
