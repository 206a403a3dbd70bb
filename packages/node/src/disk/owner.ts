// Only its owner can read a data file. So if root runs a script or a restore in the data directory of another
// user, what it creates must become that user's, or the member could not start again.
//
// That user can replace any name in the directory at any time. So root gives away only what it has just
// created, through the descriptor, and only to the owner of the directory in which the file really is.
import { constants } from "node:fs";
import { dirname } from "node:path";
import { ignoreError, orElse } from "@quorate/core";
import { isDeno } from "../system/host.ts";
import { userId } from "../system/machine.ts";
import { called, dataCalls, type FileCalls } from "./file-calls.ts";

/** The user and the group that a file belongs to. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

const root: Owner = { uid: 0, gid: 0 };

/**
 * The user to whom this process must give what it creates in `directory`. Undefined unless this process is
 * root's, and the directory is another user's. Never rejects.
 */
export async function otherOwnerOf(
  directory: string,
  calls: FileCalls = dataCalls(),
): Promise<Owner | undefined> {
  if (userId() !== root.uid) return undefined;
  const found = await called(calls, "stat", [directory]).catch(ignoreError);
  return found?.uid === root.uid ? undefined : found;
}

/**
 * A path to the file that was opened as `path`, which nobody can redirect. Only Linux has one, and not for
 * Deno, whose descriptors need not be the system's. Otherwise the result is `path`.
 */
export function pinnedPathOf(fd: number, path: string): string {
  return process.platform === "linux" && !isDeno() ? `/proc/self/fd/${fd}` : path;
}

/** Where the file is that was opened as `path`, whichever links led to it. Without a pinned path, `path`. */
export function placeOf(calls: FileCalls, fd: number, path: string): Promise<string> {
  const pinned = pinnedPathOf(fd, path);
  if (pinned === path) return Promise.resolve(path);
  return called(calls, "readlink", [pinned]).catch(orElse(path));
}

/** Gives `fd`, which this process has just created exclusively as `path`, to its directory's owner. Never rejects. */
export async function giveNewFile(calls: FileCalls, fd: number, path: string): Promise<void> {
  if ((await otherOwnerOf(dirname(path), calls)) === undefined) return;
  const place = await placeOf(calls, fd, path);
  const owner = await otherOwnerOf(dirname(place), calls);
  await give(calls, place, owner, ({ uid, gid }) => called(calls, "fchown", [fd, uid, gid]));
}

/**
 * Gives the socket that this process has just created as `path` to its directory's owner. A socket's file has
 * no descriptor, so its name must be random: then no link leads to another file of that name. Never rejects.
 */
export async function giveNewSocket(path: string): Promise<void> {
  const calls = dataCalls();
  const owner = await otherOwnerOf(dirname(path));
  await give(calls, path, owner, async ({ uid, gid }) => {
    const { mode } = await called(calls, "lstat", [path]);
    const isSocket = (mode & constants.S_IFMT) === constants.S_IFSOCK;
    if (isSocket) await called(calls, "lchown", [path, uid, gid]);
  });
}

/** Never rejects, because some file systems have no owners, or let nobody change them. */
async function give(
  calls: FileCalls,
  path: string,
  owner: Owner | undefined,
  changeOwner: (to: Owner) => Promise<void>,
): Promise<void> {
  if (owner === undefined) return;
  try {
    await changeOwner(owner);
    // In a container, root may lack the capability to use the files of others.
    const using = called(calls, "access", [path, constants.R_OK | constants.W_OK]);
    if (!(await using.then(() => true, orElse(false)))) await changeOwner(root);
  } catch (error) {
    ignoreError(error);
  }
}
