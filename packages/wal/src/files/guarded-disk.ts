import { ignoreError } from "@quorate/core";
import type { Disk } from "./disk.ts";
import { FatalDiskError, syncNames } from "./failure.ts";

/**
 * Returns a view of `disk` on which no sync of the directory succeeds once one has failed. The failed sync
 * may have dropped anybody's change of a name, and the system reports that to one caller only. So all that
 * write to one directory must share one view, for as long as they may try again by themselves.
 */
export function guardedDisk(disk: Disk): Disk {
  let failure: FatalDiskError | undefined;
  /** The syncs in progress. They never reject. */
  const running = new Set<Promise<void>>();
  const check = (): void => {
    if (failure !== undefined) throw failure;
  };
  // The minifier of webpack 5.114.3 misses the assignment to `failure` if this is an arrow function.
  async function syncDirectory(): Promise<void> {
    check();
    const sync = syncNames(disk).catch((error: unknown) => {
      if (error instanceof FatalDiskError) failure ??= error;
      throw error;
    });
    const ended = sync.catch(ignoreError);
    running.add(ended);
    await sync.finally(() => running.delete(ended));
    // Another sync may have failed before this one succeeded, and not have said so yet.
    await Promise.all(running);
    check();
  }
  return {
    list: () => disk.list(),
    create: (name) => disk.create(name),
    open: (name) => disk.open(name),
    rename: (from, to) => disk.rename(from, to),
    remove: (name) => disk.remove(name),
    syncDirectory,
    ...(disk.isOutOfFiles && { isOutOfFiles: async () => (await disk.isOutOfFiles?.()) ?? false }),
    ...(disk.freeBytes && { freeBytes: () => disk.freeBytes?.() ?? Promise.resolve(Infinity) }),
    ...(typeof disk.saveOutside === "function" && { saveOutside: disk.saveOutside.bind(disk) }),
    opensTwice: disk.opensTwice === true,
  };
}
