// Handing a call to a thread and back takes more processor time than most calls do, and a host makes dozens
// for each of a thousand logs. On a local file system some need no thread, since they never wait for a disk.

import fs from "node:fs";
import { assert } from "@quorate/core";
import type { DiskFile } from "@quorate/runtime";
import type { FileLinks } from "@quorate/wal";
import { linksOf, NodeFile, openDescriptor } from "../disk/disk.ts";
import { poolCalls } from "../disk/file-calls.ts";
import { storageError, syncError, unbegunSyncError } from "../system/storage-error.ts";

/** The numbers by which Linux tells ext4, XFS, Btrfs and tmpfs. */
const localFileSystems: ReadonlySet<number> = new Set([0xef53, 0x58465342, 0x9123683e, 0x01021994]);

/** Whether the kernel has in its memory all about the open files of `directory`, and asks no server. */
export function isLocal(directory: string): Promise<boolean> {
  return new Promise((done) => {
    if (process.platform !== "linux") return done(false);
    fs.statfs(directory, (error, stats) => done(!error && localFileSystems.has(stats.type)));
  });
}

/** Makes the names in a directory that `isLocal` durable. */
export function syncLocalDirectory(path: string): Promise<void> {
  return new Promise((done, fail) => {
    poolCalls.call("open", [path, "r", 0], (openError, fd) => {
      if (openError) return fail(unbegunSyncError(path, openError));
      poolCalls.call("fsync", [fd], (error) => {
        try {
          fs.closeSync(fd);
        } catch {
          // Only the sync says what is durable.
        }
        if (error) fail(syncError(path, error));
        else done();
      });
    });
  });
}

/** Like `openFile`, in a directory that `isLocal`. */
export async function openLocalFile(path: string, flags: string, verb: string): Promise<DiskFile> {
  return new LocalFile(path, await openDescriptor(poolCalls, path, flags, verb));
}

/** Tells its size at once, and closes at once if that leaves the file system nothing to write or free. */
class LocalFile implements DiskFile {
  readonly #path: string;
  readonly #file: DiskFile;
  /** Undefined once it is closed. */
  #fd: number | undefined;
  #isChanged = false;

  constructor(path: string, fd: number) {
    this.#path = path;
    this.#fd = fd;
    this.#file = new NodeFile(path, fd);
  }

  async size(): Promise<number> {
    const fd = this.#descriptor();
    try {
      return fs.fstatSync(fd).size;
    } catch (error) {
      throw storageError(`measure ${this.#path}`, error);
    }
  }

  async read(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array> {
    this.#descriptor();
    return this.#file.read(offset, length, spare);
  }

  async write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#changed().write(offset, chunks);
  }

  async sync(): Promise<void> {
    return this.#changed().sync();
  }

  async writeSynced(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#changed().writeSynced(offset, chunks);
  }

  async fillSynced(offset: number, length: number, fill: Uint8Array): Promise<void> {
    return this.#changed().fillSynced?.(offset, length, fill);
  }

  async truncate(size: number): Promise<void> {
    return this.#changed().truncate(size);
  }

  async statLinks(): Promise<FileLinks | undefined> {
    return this.#fd === undefined ? undefined : linksOf(fs.fstatSync(this.#fd));
  }

  async close(): Promise<void> {
    const fd = this.#descriptor();
    this.#fd = undefined;
    if (this.#isChanged || !hasName(fd)) return this.#file.close();
    try {
      fs.closeSync(fd);
    } catch (error) {
      throw storageError(`close ${this.#path}`, error);
    }
  }

  #changed(): DiskFile {
    this.#descriptor();
    this.#isChanged = true;
    return this.#file;
  }

  #descriptor(): number {
    assert(this.#fd !== undefined, "the file is open");
    return this.#fd;
  }
}

/** A file without one is freed when it is closed, which may take long. */
function hasName(fd: number): boolean {
  try {
    return fs.fstatSync(fd).nlink > 0;
  } catch {
    return false;
  }
}
