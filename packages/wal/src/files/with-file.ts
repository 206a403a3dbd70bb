import { isDiskFull } from "@quorate/core";
import { corrupt } from "./damage.ts";
import type { DiskFile, ReadableDisk } from "./disk.ts";
import { ignorePassingDiskError, isPassingDiskError } from "./failure.ts";
import { isGone } from "./removal.ts";

/** Opens file `name` while `use` runs. */
export async function withFile<T>(
  disk: Pick<ReadableDisk, "open">,
  name: string,
  use: (file: DiskFile) => Promise<T>,
): Promise<T> {
  const file = await disk.open(name);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Closes a file that has nothing to lose: it was only read, is synced, or is about to be removed. */
export function closeUnneeded(file: DiskFile): Promise<void> {
  return file.close().catch((error: unknown) => {
    if (!isDiskFull(error)) ignorePassingDiskError(error);
  });
}

/** Opens a file that must exist. Rejects with `corrupt` if it is gone, since no retry would find it. */
export async function openStored(disk: ReadableDisk, name: string): Promise<DiskFile> {
  try {
    return await disk.open(name);
  } catch (error) {
    const isLost = isPassingDiskError(error) && (await isGone(disk, name));
    throw isLost ? corrupt(name, 0, "the file is gone", error) : error;
  }
}
