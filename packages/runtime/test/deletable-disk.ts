import { RaftError } from "@quorate/core";
import { type Disk, type DiskFile, FatalDiskError, type SavedFile } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";

let inodeCount = 0;

/** A directory in memory whose files can be deleted while they are open, as on POSIX systems. */
export class DeletableDisk implements Disk {
  readonly opensTwice = true;
  /** The files of this directory, from which a test gets what a crash would leave. */
  readonly memory = new MemoryDisk();
  /** The directory that the path leads to: this one, another one, or none. */
  atPath: DeletableDisk | undefined = this;
  /** How `statLinks` answers: as it should, always with 0 names or with 1, with an error, or never. */
  stat: "works" | "counts nothing" | "counts one" | "fails" | "hangs" = "works";
  statCount = 0;
  /** The disks to which a state was saved. */
  saved: MemoryDisk[] = [];
  /** What a save waits for before it begins. */
  turn: Promise<void> | undefined;
  /** The free space that a save finds. */
  saveCapacityBytes = Infinity;
  #saveCount = 0;
  readonly #inodes = new Map<string, number>();

  get names(): string[] {
    return [...this.#inodes.keys()].toSorted();
  }

  /** Deletes the files `names`, or else the whole directory. */
  delete(...names: readonly string[]): void {
    if (names.length === 0) this.atPath = undefined;
    for (const name of names.length === 0 ? this.names : names) {
      this.#inodes.delete(name);
      void this.memory.remove(name);
    }
  }

  async saveOutside(
    write: (disk: Disk) => Promise<unknown>,
    onTurn: () => void,
  ): Promise<SavedFile> {
    await this.turn;
    onTurn();
    const disk = new MemoryDisk({ capacityBytes: this.saveCapacityBytes });
    await write(disk);
    this.saved.push(disk);
    return {
      path: `saved-${++this.#saveCount}`,
      isGone: async () => !this.saved.includes(disk),
      remove: async () => void (this.saved = this.saved.filter((other) => other !== disk)),
    };
  }

  async list(): Promise<readonly string[]> {
    return this.#directory().names;
  }

  async create(name: string): Promise<DiskFile> {
    const directory = this.#directory();
    const file = await directory.memory.create(name);
    directory.#inodes.set(name, ++inodeCount);
    return directory.#withLinks(name, file);
  }

  async open(name: string): Promise<DiskFile> {
    const directory = this.atPath;
    if (directory === undefined || !directory.#inodes.has(name)) throw notFound();
    return directory.#withLinks(name, await directory.memory.open(name));
  }

  async rename(from: string, to: string): Promise<void> {
    const directory = this.#directory();
    await directory.memory.rename(from, to);
    directory.#inodes.set(to, directory.#inodes.get(from) ?? 0);
    directory.#inodes.delete(from);
  }

  async remove(name: string): Promise<void> {
    const directory = this.#directory();
    directory.#inodes.delete(name);
    await directory.memory.remove(name);
  }

  async syncDirectory(): Promise<void> {
    await this.#directory().memory.syncDirectory();
  }

  #directory(): DeletableDisk {
    if (this.atPath === undefined) throw new FatalDiskError(notFound(), "the directory is gone");
    return this.atPath;
  }

  #withLinks(name: string, file: DiskFile): DiskFile {
    const inode = this.#inodes.get(name) ?? 0;
    let isOpen = true;
    return {
      ...file,
      close: () => {
        isOpen = false;
        return file.close();
      },
      statLinks: async () => {
        this.statCount++;
        if (this.stat === "hangs") await new Promise(() => {});
        if (this.stat === "fails") throw new Error("ESTALE");
        const hasName = this.stat === "works" && [...this.#inodes.values()].includes(inode);
        const count = Number(hasName || this.stat === "counts one");
        return isOpen ? { count, inode: String(inode) } : undefined;
      },
    };
  }
}

function notFound(): RaftError {
  const cause = Object.assign(new Error("no such file or directory"), { code: "ENOENT" });
  return new RaftError("storage_failed", "ENOENT", { cause });
}
