import { ignoreError } from "@quorate/core";
import { refuse } from "../options/check.ts";

/** How `openReplica` keeps others away from its disk. */
export interface DiskLockOptions {
  /**
   * Takes a lock that keeps every other replica off `disk`, and rejects if another has the lock. For a
   * disk of your own in a directory, pass `() => lockDirectory(path)`. The lock must last as long as this process
   * can write, even while the process is paused, and should end with the process.
   *
   * Called once, before the disk is read. `openReplica` waits for it, and rejects with its error. `release`
   * is called once all files are closed: when the start fails, or when the replica ends in any way. `close`
   * waits for `release`, and ignores its errors.
   *
   * @default the lock of the directory for a disk from `openNodeDisk`, and no lock for any other disk
   */
  readonly lockDisk?: (() => Promise<{ release(): Promise<void> }>) | undefined;
}

/**
 * Calls `open` once `lockDisk` has taken its lock, with a function that releases the lock at most once, and
 * never rejects. The lock is released here if `open` fails.
 */
export async function withDiskLock<Opened>(
  lockDisk: NonNullable<DiskLockOptions["lockDisk"]>,
  open: (unlockDisk: () => Promise<void>) => Promise<Opened>,
): Promise<Opened> {
  if (typeof lockDisk !== "function") refuse("lockDisk must be a function that takes a lock");
  const lock = await lockDisk();
  if (typeof lock?.release !== "function") {
    refuse(
      "lockDisk must resolve with an object that has release, or reject if the disk is in use",
    );
  }
  const release = async (): Promise<void> => lock.release();
  let releasing: Promise<void> | undefined;
  // A lock that could not be released refuses the next opener, which reports it.
  const unlockDisk = (): Promise<void> => (releasing ??= release().catch(ignoreError));
  try {
    return await open(unlockDisk);
  } catch (error) {
    await unlockDisk();
    throw error;
  }
}
