import { assert, RaftError } from "@quorate/core";
import { isPlainName } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";

/** The directories of one process in memory. A replica uses only `main`, and a host one for each copy. */
export class MemoryDisks {
  readonly directories = new Map<string, MemoryDisk>();
  #isDead = false;

  /** The directory of a process that needs only one. It is created when it is first used. */
  get main(): MemoryDisk {
    return this.#directory("main");
  }

  set main(disk: MemoryDisk) {
    disk.isStrict = true;
    this.directories.set("main", disk);
  }

  async list(): Promise<readonly string[]> {
    return [...this.directories.keys()];
  }

  async open(name: string): Promise<MemoryDisk> {
    return this.#directory(name);
  }

  async remove(name: string): Promise<void> {
    this.#refuseIfDead();
    this.directories.delete(name);
  }

  /** Ends the process, and returns the directories of the next one. `left` says what remains of each. */
  end(left: (disk: MemoryDisk) => MemoryDisk): MemoryDisks {
    const next = new MemoryDisks();
    for (const [name, disk] of this.directories) next.directories.set(name, left(disk));
    this.#isDead = true;
    return next;
  }

  #directory(name: string): MemoryDisk {
    assert(isPlainName(name), "a log of a host has a plain name");
    const known = this.directories.get(name);
    if (known !== undefined) return known;
    this.#refuseIfDead();
    const disk = new MemoryDisk();
    disk.isStrict = true;
    this.directories.set(name, disk);
    return disk;
  }

  #refuseIfDead(): void {
    if (this.#isDead) throw new RaftError("storage_failed", "the process is dead");
  }
}
