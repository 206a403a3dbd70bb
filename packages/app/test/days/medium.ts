import { RaftError } from "@quorate/core";
import type { Equipment } from "./day.ts";
import type { SparseFile } from "./sparse-file.ts";

/** A place in a file. */
export interface Sector {
  readonly file: SparseFile;
  readonly offset: number;
}

/** Only on a disk with plenty of free space does a log leave its next file sparse. */
const plentyBytes = 100e9;

/** What a member's disk holds, and what is wrong with it. Both outlast the member's processes. */
export class Medium {
  /** The files, by directory and name. */
  readonly directories = new Map<string, Map<string, SparseFile>>();
  speed: Pick<Equipment, "syncMs" | "diskMBPerSecond">;
  /** The disk finishes nothing before this time. */
  stalledUntilMs = 0;
  /** The middle of the latest large write to a log. */
  lastSector: Sector | undefined;
  /** This cannot be read. A write to it succeeds and mends it, since disks have spare sectors. */
  badSector: Sector | undefined;
  /** Whether a read has failed for a bad sector. */
  hasFailedRead = false;
  #capacityBytes: number | undefined;

  constructor(speed: Medium["speed"]) {
    this.speed = speed;
  }

  /** Lets another program take all the space that is free now, or give it back. */
  setFull(isFull: boolean): void {
    this.#capacityBytes = isFull ? this.#usedBytes() : undefined;
  }

  freeBytes(): number {
    if (this.#capacityBytes === undefined) return plentyBytes;
    return Math.max(0, this.#capacityBytes - this.#usedBytes());
  }

  /** Writes `length` bytes, for which `bytes` may have to be repeated. Throws `disk_full`. */
  write(file: SparseFile, offset: number, length: number, bytes: Uint8Array): void {
    if (file.growthBytes(offset, length) > this.freeBytes()) {
      throw new RaftError("disk_full", "cannot write: no space left on device");
    }
    file.put(offset, length, bytes);
    if (this.#hasBadSector(file, offset, length)) this.badSector = undefined;
  }

  /** Throws `storage_failed`. */
  read(file: SparseFile, offset: number, length: number): Uint8Array {
    if (this.#hasBadSector(file, offset, length)) {
      this.hasFailedRead = true;
      throw new RaftError("storage_failed", "cannot read: i/o error");
    }
    return file.read(offset, length);
  }

  #hasBadSector(file: SparseFile, offset: number, length: number): boolean {
    const bad = this.badSector;
    return bad?.file === file && offset <= bad.offset && bad.offset < offset + length;
  }

  #usedBytes(): number {
    const files = [...this.directories.values()].flatMap((directory) => [...directory.values()]);
    return files.reduce((sum, file) => sum + file.usedBytes(), 0);
  }
}
