// Only its owner can read a data file. So if root runs a script or a restore in the data directory of another
// user, what it creates must become that user's, or the member could not start again.
import { constants } from "node:fs";
import { dirname, join } from "node:path";
import { ignoreError, orElse } from "@quorate/core";
import { userId } from "../system/machine.ts";
import { addressName, isDataFileName, numberedName } from "./data-names.ts";
import { called, dataCalls } from "./file-calls.ts";
import { hostFolderName } from "./host-directory.ts";
import { namesOrNone } from "./listing.ts";

/** The user and the group that a file belongs to. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

const rootId = 0;
const writableByOthers = 0o022;
const sticky = 0o1000;

/**
 * The user to whom this process must give what it creates in `directory`. Undefined unless this process is
 * root's, and the directory is another user's. Never rejects.
 */
export async function otherOwnerOf(directory: string): Promise<Owner | undefined> {
  if (userId() !== rootId) return undefined;
  const found = await called(dataCalls(), "stat", [directory]).catch(ignoreError);
  if (found === undefined || found.uid !== rootId) return found;
  // The volume of a container often belongs to root, and lets the member write through its group. In a
  // sticky directory such as /tmp, any stranger could have made a file with one of Quorate's names.
  const isShared = (found.mode & writableByOthers) !== 0 && (found.mode & sticky) === 0;
  return isShared ? ownerOfDataIn(directory) : undefined;
}

async function ownerOfDataIn(directory: string): Promise<Owner | undefined> {
  for (const name of await namesOrNone(directory)) {
    const isFolder = numberedName.test(name);
    if (!isFolder && name !== hostFolderName && !isDataFileName(name)) continue;
    const path = join(directory, name, isFolder ? addressName : "");
    const found = await called(dataCalls(), "lstat", [path]).catch(ignoreError);
    if (found !== undefined && found.uid !== rootId) return found;
  }
  return undefined;
}

/**
 * Gives root's file, folder or socket at `path` to `owner`, if there is one. A link stays as it is, since its
 * target may be anywhere. Never rejects, because some file systems have no owners, or let nobody change them.
 */
export async function giveTo(owner: Owner | undefined, path: string): Promise<void> {
  if (owner === undefined) return;
  const calls = dataCalls();
  try {
    const { uid, gid, mode, nlink } = await called(calls, "lstat", [path]);
    const type = mode & constants.S_IFMT;
    const isLink = type === constants.S_IFLNK || (type !== constants.S_IFDIR && nlink > 1);
    if (uid !== rootId || isLink) return;
    await called(calls, "lchown", [path, owner.uid, owner.gid]);
    // In a container, root may lack the capability to use the files of others.
    const using = called(calls, "access", [path, constants.R_OK | constants.W_OK]);
    if (await using.then(() => true, orElse(false))) return;
    await called(calls, "lchown", [path, uid, gid]);
  } catch (error) {
    ignoreError(error);
  }
}

/** Does what `giveTo` does, for the owner of the directory that `path` is in. */
export async function giveToDirectoryOwner(path: string): Promise<void> {
  await giveTo(await otherOwnerOf(dirname(path)), path);
}
