import { RaftError } from "@quorate/core";
import type { Disks } from "@quorate/host";
import type { Disk, DiskFile } from "@quorate/runtime";
import type { Draw } from "../../../sim/src/engine/draw.ts";
import type { Equipment } from "./day.ts";
import { type EventLoop, jittered } from "./time.ts";

/** The files of a member, by directory and name. They outlast its processes. */
export type Directories = Map<string, Map<string, SparseFile>>;

/** The disk as one process sees it. Bytes pass it one after the other, and syncs overlap. */
export class Drive implements Disks {
  readonly #directories: Directories;
  readonly #loop: EventLoop;
  readonly #equipment: Equipment;
  readonly #draw: Draw;
  #freeAtMs = 0;

  constructor(directories: Directories, loop: EventLoop, equipment: Equipment, draw: Draw) {
    this.#directories = directories;
    this.#loop = loop;
    this.#equipment = equipment;
    this.#draw = draw;
  }

  async list(): Promise<readonly string[]> {
    return [...this.#directories.keys()];
  }

  async remove(directory: string): Promise<void> {
    this.#directories.delete(directory);
  }

  async open(directory: string): Promise<Disk> {
    const files = this.#directories.get(directory) ?? new Map<string, SparseFile>();
    this.#directories.set(directory, files);
    function find(name: string): SparseFile {
      const file = files.get(name);
      if (file === undefined) throw new RaftError("storage_failed", `${name} does not exist`);
      return file;
    }
    return {
      opensTwice: true,
      // Only on a disk with plenty of room does a log leave its next file sparse.
      freeBytes: async () => 100e9,
      list: async () => [...files.keys()],
      create: async (name) => {
        files.set(name, new SparseFile());
        return this.#handle(find(name));
      },
      open: async (name) => this.#handle(find(name)),
      async rename(from, to) {
        files.set(to, find(from));
        files.delete(from);
      },
      remove: async (name) => void files.delete(name),
      syncDirectory: () => this.#spend(0, true),
    };
  }

  #handle(file: SparseFile): DiskFile {
    const write = async (offset: number, chunks: readonly Uint8Array[], syncs: boolean) => {
      const bytes = Buffer.concat(chunks);
      await this.#spend(bytes.length, syncs);
      file.put(offset, bytes.length, bytes);
    };
    return {
      size: async () => file.size,
      read: async (offset, length) => file.read(offset, length),
      write: (offset, chunks) => write(offset, chunks, false),
      writeSynced: (offset, chunks) => write(offset, chunks, true),
      fillSynced: async (offset, length, fill) => {
        await this.#spend(length, true);
        file.put(offset, length, new Uint8Array(fill));
      },
      sync: () => this.#spend(0, true),
      truncate: async (size) => file.truncate(size),
      close: () => Promise.resolve(),
    };
  }

  #spend(bytes: number, syncs: boolean): Promise<void> {
    const { diskMBPerSecond, syncMs } = this.#equipment;
    const nowMs = this.#loop.now();
    this.#freeAtMs = Math.max(nowMs, this.#freeAtMs) + bytes / (1000 * diskMBPerSecond);
    return this.#loop.sleep(this.#freeAtMs - nowMs + (syncs ? jittered(syncMs, this.#draw) : 0));
  }
}

/**
 * A file as the list of its writes. Days write a lot, read little and have no power failure, and on a
 * `MemoryDisk` they would spend a fifth of their time on copies and sectors.
 */
class SparseFile {
  size = 0;
  /** The bytes of a write repeat if they are fewer than its length. */
  #writes: { readonly start: number; readonly end: number; readonly bytes: Uint8Array }[] = [];

  put(start: number, length: number, bytes: Uint8Array): void {
    this.#writes.push({ start, end: start + length, bytes });
    this.size = Math.max(this.size, start + length);
  }

  truncate(size: number): void {
    this.#writes = this.#writes.map((write) => ({ ...write, end: Math.min(write.end, size) }));
    this.size = size;
  }

  read(offset: number, length: number): Uint8Array {
    const result = new Uint8Array(Math.max(0, Math.min(length, this.size - offset)));
    for (const { start, end, bytes } of this.#writes) {
      const [from, to] = [Math.max(start, offset), Math.min(end, offset + result.length)];
      if (from >= to) continue;
      const skipped = (from - start) % bytes.length;
      const first = bytes.subarray(skipped, skipped + to - from);
      result.set(first, from - offset);
      Buffer.from(result.buffer).fill(bytes, from - offset + first.length, to - offset);
    }
    return result;
  }
}
