import { resolve } from "node:path";
import type { AbortSignalLike } from "@quorate/runtime";
import { lockDirectory } from "./directory-lock.ts";
import { openDataDirectory } from "./disk.ts";
import { checkNotOfHost } from "./host-directory.ts";
import { restrictData } from "./private-files.ts";

/** A directory that exists, and that only this process uses until `release`. */
export interface ClaimedDirectory {
  /** An absolute path. */
  readonly path: string;
  /** Safe to call again. */
  readonly release: () => Promise<void>;
}

/**
 * Creates the directory of a replica if it is missing, locks it, and makes its data private. Rejects with
 * `wrong_identity` if it belongs to a host, and otherwise as `lockDirectory` does.
 */
export async function claimDirectory(
  path: string,
  signal: AbortSignalLike | undefined,
): Promise<ClaimedDirectory> {
  await checkNotOfHost(path);
  await openDataDirectory(path);
  const lock = await lockDirectory(path, signal);
  await restrictData(path);
  return { path: resolve(path), release: () => lock.release() };
}
