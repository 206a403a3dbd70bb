import { isDiskFull, RaftError } from "@quorate/core";
import type { Disk } from "./disk.ts";
import { ignorePassingDiskError, isPassingDiskError } from "./failure.ts";

/** Whether the file `name` is certainly not on `disk`. */
export async function isGone(disk: Pick<Disk, "list">, name: string): Promise<boolean> {
  const names = await disk.list().catch(ignorePassingDiskError);
  return names?.includes(name) === false;
}

/**
 * Removes a file, unless it is gone already: somebody who needed space may have deleted it. Rejects like the
 * disk, but never with `disk_full`, since a removal is how the log frees space.
 */
export async function removeFile(disk: Disk, name: string): Promise<void> {
  try {
    await disk.remove(name);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    if (await isGone(disk, name)) return;
    throw isDiskFull(error)
      ? new RaftError("storage_failed", error.reason, { cause: error })
      : error;
  }
}

/**
 * The files that failed attempts may have left behind. They take space, and some have the name that the next
 * attempt needs. They are no part of the log, so their removal need not be durable.
 */
export class Leftovers {
  readonly #disk: Disk;
  #names: readonly string[] = [];

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  get isEmpty(): boolean {
    return this.#names.length === 0;
  }

  /** Notes a file that may exist, and that nobody uses. */
  add(name: string): void {
    if (!this.#names.includes(name)) this.#names = [...this.#names, name];
  }

  /** Removes as many of the files as it can. Resolves with the transient error that has kept one, if any. */
  async sweep(): Promise<RaftError | undefined> {
    let failure: RaftError | undefined;
    for (const name of this.#names) {
      try {
        await removeFile(this.#disk, name);
        this.#names = this.#names.filter((other) => other !== name);
      } catch (error) {
        if (!isPassingDiskError(error)) throw error;
        failure ??= error;
      }
    }
    return failure;
  }
}
