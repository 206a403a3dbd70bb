import { RaftError } from "@quorate/core";
import type { Disks } from "@quorate/host";
import type { Disk, DiskFile } from "@quorate/runtime";
import type { Draw } from "../../../sim/src/engine/draw.ts";
import type { Medium } from "./medium.ts";
import { SparseFile } from "./sparse-file.ts";
import { type EventLoop, jittered } from "./time.ts";

/** A synced write of this size has commands in its middle, and not only the records around them. */
const largeBytes = 10_000;

/** The disk as one process sees it. Bytes pass it one after the other, and syncs overlap. */
export class Drive implements Disks {
  readonly #medium: Medium;
  readonly #loop: EventLoop;
  readonly #draw: Draw;
  #freeAtMs = 0;

  constructor(medium: Medium, loop: EventLoop, draw: Draw) {
    this.#medium = medium;
    this.#loop = loop;
    this.#draw = draw;
  }

  async list(): Promise<readonly string[]> {
    return [...this.#medium.directories.keys()];
  }

  async remove(directory: string): Promise<void> {
    this.#medium.directories.delete(directory);
  }

  async open(directory: string): Promise<Disk> {
    const files = this.#medium.directories.getOrInsertComputed(directory, () => new Map());
    function find(name: string): SparseFile {
      const file = files.get(name);
      if (file === undefined) throw new RaftError("storage_failed", `${name} does not exist`);
      return file;
    }
    return {
      opensTwice: true,
      freeBytes: async () => this.#medium.freeBytes(),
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
    const medium = this.#medium;
    const write = async (offset: number, chunks: readonly Uint8Array[], syncs: boolean) => {
      const bytes = Buffer.concat(chunks);
      await this.#spend(bytes.length, syncs);
      medium.write(file, offset, bytes.length, bytes);
      if (!syncs || bytes.length < largeBytes) return;
      medium.lastSector = { file, offset: offset + Math.floor(bytes.length / 2) };
    };
    return {
      size: async () => file.size,
      read: async (offset, length) => medium.read(file, offset, length),
      write: (offset, chunks) => write(offset, chunks, false),
      writeSynced: (offset, chunks) => write(offset, chunks, true),
      fillSynced: async (offset, length, fill) => {
        await this.#spend(length, true);
        medium.write(file, offset, length, new Uint8Array(fill));
      },
      sync: () => this.#spend(0, true),
      truncate: async (size) => file.truncate(size),
      close: () => Promise.resolve(),
    };
  }

  #spend(bytes: number, syncs: boolean): Promise<void> {
    const { speed, stalledUntilMs } = this.#medium;
    const nowMs = this.#loop.now();
    const beginsAtMs = Math.max(nowMs, this.#freeAtMs, stalledUntilMs);
    this.#freeAtMs = beginsAtMs + bytes / (1000 * speed.diskMBPerSecond);
    const syncMs = syncs ? jittered(speed.syncMs, this.#draw) : 0;
    return this.#loop.sleep(this.#freeAtMs - nowMs + syncMs);
  }
}
