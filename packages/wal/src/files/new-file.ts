import type { Disk, DiskFile } from "./disk.ts";
import { errorOfDiscarded, syncNames } from "./failure.ts";
import { temporaryName } from "./name.ts";
import { removeFile } from "./removal.ts";
import { closeUnneeded } from "./with-file.ts";

/**
 * Creates the file `name`: `fill` writes and syncs it under a temporary name, and only then does it get its
 * own. When this resolves, the file is open, and durable with its name. Replaces any file of that name.
 * With `existing`, the temporary name of a file that is there already, that is used instead of a new one.
 *
 * Rejects with `disk_full` if there is no space: nothing has happened then, and it may be tried
 * again. After a transient error, the file may be left under its temporary name, or complete under its own. It
 * may be made again once the temporary name is free.
 */
export async function makeFile(
  disk: Disk,
  name: string,
  fill: (file: DiskFile) => Promise<void>,
  existing?: string,
): Promise<DiskFile> {
  const temporary = existing ?? temporaryName(name);
  let file: DiskFile | undefined;
  try {
    file = await (existing === undefined ? disk.create(temporary) : disk.open(temporary));
    await fill(file);
    await disk.rename(temporary, name);
  } catch (error) {
    await discard(disk, file, temporary);
    throw errorOfDiscarded(error);
  }
  try {
    await syncNames(disk);
  } catch (error) {
    await closeUnneeded(file);
    throw error;
  }
  return file;
}

/** Frees what an attempt took. An error here is not a full disk, and replaces the original one. */
async function discard(disk: Disk, file: DiskFile | undefined, name: string): Promise<void> {
  if (file === undefined) return;
  await closeUnneeded(file);
  await removeFile(disk, name);
}
