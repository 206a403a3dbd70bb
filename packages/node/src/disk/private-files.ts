// Logs and snapshots hold whatever the application stores, such as login sessions. So every file and folder
// that Quorate makes for its data is private to one user, whom owner.ts determines.
//
// A mode is never checked, and never stops a start: some file systems ignore modes, and Kubernetes opens all
// files of a volume to a group. Windows has no modes, and a file inherits the permissions of its folder.
import fs from "node:fs/promises";
import { dirname, join } from "node:path";
import { ignoreError } from "@quorate/core";
import { userId } from "../system/machine.ts";
import {
  addressName,
  hostLogName,
  isDataFileName,
  numberedName,
  secretName,
} from "./data-names.ts";
import { hostFolderName } from "./host-directory.ts";
import { namesOrNone } from "./listing.ts";
import { giveTo, giveToDirectoryOwner, otherOwnerOf, type Owner } from "./owner.ts";

/** The mode of every new file with data. */
export const privateFileMode = 0o600;
const privateFolderMode = 0o700;
/** The permissions of a file's group, and of all other users. */
const ofOthers = 0o077;

/** Creates the folder `path`, whose parent must exist. Rejects with the system's error. */
export async function makePrivateFolder(path: string): Promise<void> {
  const owner = await otherOwnerOf(dirname(path));
  // The processes of a local group list one another's folders, so the owner must be able to do that at once.
  await fs.mkdir(path, owner === undefined ? privateFolderMode : 0o755);
  if (owner !== undefined) await restrict(path, owner);
}

/** Like `writeFile` of `node:fs`, for a file in a data directory. Rejects if `path` is a symbolic link. */
export async function writePrivateFile(
  path: string,
  content: string | Uint8Array,
  { flag, flush = false }: { readonly flag?: "wx" | "a"; readonly flush?: boolean } = {},
): Promise<void> {
  const { O_WRONLY, O_CREAT, O_APPEND, O_TRUNC, O_NOFOLLOW } = fs.constants;
  const unlessLink = O_WRONLY | O_CREAT | O_NOFOLLOW | (flag === "a" ? O_APPEND : O_TRUNC);
  const options = { mode: privateFileMode, flag: flag === "wx" ? flag : unlessLink, flush };
  await fs.writeFile(path, content, options);
  await giveToDirectoryOwner(path);
}

/**
 * Makes the files of the replica or host in `directory` private, which an earlier release or the platform may
 * have left open. The directory keeps its mode, and so do links, other users' files, and files whose names
 * are not Quorate's. Never rejects.
 */
export async function restrictData(directory: string): Promise<void> {
  if (process.platform === "win32") return;
  const owner = await otherOwnerOf(directory);
  await restrictFiles(directory, owner, isDataFileName);
  const logs = join(directory, hostFolderName);
  // A host may have thousands of logs. Their folder is changed last, so once it is private, all is done.
  await restrictFolder(logs, owner, async () => {
    for (const name of await namesOrNone(logs)) {
      // The owner can replace `logs` by a link meanwhile, so any other name could lead to a folder of the system.
      if (!hostLogName.test(name)) continue;
      const log = join(logs, name);
      await restrictFolder(log, owner, () => restrictFiles(log, owner, isDataFileName));
    }
  });
}

/** Does what `restrictData` does, for the secret and the numbered folders of the local group in `root`. */
export async function restrictLocalData(root: string): Promise<void> {
  if (process.platform === "win32") return;
  const owner = await otherOwnerOf(root);
  await restrictFiles(root, owner, (name) => name === secretName);
  for (const number of (await namesOrNone(root)).filter((name) => numberedName.test(name))) {
    const folder = join(root, number);
    const found = await fs.lstat(folder).catch(ignoreError);
    if (found?.isDirectory() !== true || !(await namesOrNone(folder)).some(isOfProcess)) continue;
    await restrictFiles(folder, owner, isOfProcess);
    await restrict(folder, owner);
  }
}

function isOfProcess(name: string): boolean {
  return name === addressName || isDataFileName(name);
}

/** Restricts the content of `folder` and then the folder, unless that is a link, or private already. */
async function restrictFolder(
  folder: string,
  owner: Owner | undefined,
  restrictContent: () => Promise<void>,
): Promise<void> {
  const found = await fs.lstat(folder).catch(ignoreError);
  if (found?.isDirectory() !== true || (found.mode & ofOthers) === 0) return;
  await restrictContent();
  await restrict(folder, owner);
}

async function restrictFiles(
  directory: string,
  owner: Owner | undefined,
  isOwn: (name: string) => boolean,
): Promise<void> {
  for (const name of await namesOrNone(directory)) {
    if (isOwn(name)) await restrict(join(directory, name), owner);
  }
}

/** Takes all permissions from other users, and gives what root has left at `path` to `owner`. */
async function restrict(path: string, owner: Owner | undefined): Promise<void> {
  try {
    const found = await fs.lstat(path);
    const isLinkOrSpecial = !found.isDirectory() && !(found.isFile() && found.nlink === 1);
    if (isLinkOrSpecial || found.uid !== (userId() ?? found.uid)) return;
    await giveTo(owner, path);
    if ((found.mode & ofOthers) !== 0) await changeMode(path, found.mode & 0o7777 & ~ofOthers);
  } catch (error) {
    ignoreError(error);
  }
}

/** Like `chmod`, but rejects if a link has taken the place of the file or folder, instead of following it. */
export async function changeMode(path: string, mode: number): Promise<void> {
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const file = await fs.open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    await file.chmod(mode);
  } finally {
    await file.close();
  }
}
