// Logs and snapshots hold whatever the application stores, such as login sessions. So every file and folder
// that Quorate makes for its data is private to one user, whom owner.ts determines.
//
// A mode is never checked, and never stops a start: some file systems ignore modes, and Kubernetes opens all
// files of a volume to a group. Windows has no modes, and a file inherits the permissions of its folder.
import fs, { type FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ignoreError, orElse } from "@quorate/core";
import { machineFolderName } from "@quorate/runtime";
import { userId } from "../system/machine.ts";
import {
  addressName,
  hostLogName,
  isDataFileName,
  numberedName,
  secretName,
} from "./data-names.ts";
import { poolCalls } from "./file-calls.ts";
import { hostFolderName } from "./host-directory.ts";
import { namesOrNone } from "./listing.ts";
import { giveNewFile, otherOwnerOf, pinnedPathOf, placeOf } from "./owner.ts";

/** The mode of every new file with data. */
export const privateFileMode = 0o600;
const privateFolderMode = 0o700;
/** The permissions of a file's group, and of all other users. */
const ofOthers = 0o077;

/** Creates the folder `path`, whose parent must exist. Rejects with the system's error. */
export async function makePrivateFolder(path: string): Promise<void> {
  const isForOther = (await otherOwnerOf(dirname(path))) !== undefined;
  // The processes of a local group list one another's folders, so the owner must be able to do that at once.
  await fs.mkdir(path, isForOther ? 0o755 : privateFolderMode);
  if (isForOther) await giveNewFolder(path);
}

/** Gives the folder that this process has just created as `path` to its parent's owner. Never rejects. */
export function giveNewFolder(path: string): Promise<void> {
  return withOpened(path, async (folder) => {
    // Creating a folder yields no descriptor, so an older one may have taken its name meanwhile.
    const pinned = await fs.readdir(pinnedPathOf(folder.fd, path)).catch(ignoreError);
    const names = pinned ?? (await fs.readdir(path));
    if (names.length === 0) await giveNewFile(poolCalls, folder.fd, path);
    await closeToOthers(folder);
  });
}

/** Creates a file in a data directory. Rejects with the system's error, which is `EEXIST` if the name is taken. */
export async function writePrivateFile(
  path: string,
  content: string | Uint8Array,
  { flush = false }: { readonly flush?: boolean } = {},
): Promise<void> {
  const file = await fs.open(path, "wx", privateFileMode);
  try {
    await giveNewFile(poolCalls, file.fd, path);
    await file.writeFile(content);
    if (flush) await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * Makes the files of the replica or host in `dataDir` private, which an earlier release or the platform may
 * have left open. The directory keeps its mode, and so do links, other users' files, and files whose names
 * are not Quorate's. No file changes its owner. Never rejects.
 */
export async function restrictData(dataDir: string): Promise<void> {
  if (process.platform === "win32") return;
  const directory = await fs.realpath(dataDir).catch(orElse(dataDir));
  await restrictFiles(directory, isOfReplica);
  const logs = join(directory, hostFolderName);
  // A host may have thousands of logs. Their folder is changed last, so once it is private, all is done.
  await restrictFolder(logs, async () => {
    for (const name of (await namesOrNone(logs)).filter((found) => hostLogName.test(found))) {
      const log = join(logs, name);
      await restrictFolder(log, () => restrictFiles(log, isOfReplica));
    }
  });
}

/** Does what `restrictData` does, for the secret and the numbered folders of the local group in `dataDir`. */
export async function restrictLocalData(dataDir: string): Promise<void> {
  if (process.platform === "win32") return;
  const root = await fs.realpath(dataDir).catch(orElse(dataDir));
  await restrictFiles(root, (name) => name === secretName);
  for (const number of (await namesOrNone(root)).filter((name) => numberedName.test(name))) {
    const folder = join(root, number);
    const found = await fs.lstat(folder).catch(ignoreError);
    if (found?.isDirectory() !== true || !(await namesOrNone(folder)).some(isOfProcess)) continue;
    await restrictFiles(folder, isOfProcess);
    await restrict(folder);
  }
}

function isOfReplica(name: string): boolean {
  return name === machineFolderName || isDataFileName(name);
}

function isOfProcess(name: string): boolean {
  return name === addressName || isDataFileName(name);
}

/** Restricts the content of `folder` and then the folder, unless that is a link, or private already. */
async function restrictFolder(folder: string, restrictContent: () => Promise<void>): Promise<void> {
  const found = await fs.lstat(folder).catch(ignoreError);
  if (found?.isDirectory() !== true || (found.mode & ofOthers) === 0) return;
  await restrictContent();
  await restrict(folder);
}

async function restrictFiles(directory: string, isOwn: (name: string) => boolean): Promise<void> {
  for (const name of await namesOrNone(directory)) {
    if (isOwn(name)) await restrict(join(directory, name));
  }
}

/**
 * Takes all permissions from other users, if the file or folder at `path` belongs to `uid`. `path` must have
 * no links in it. Never rejects.
 */
export async function restrict(path: string, uid: number | undefined = userId()): Promise<void> {
  const found = await fs.lstat(path).catch(ignoreError);
  if (found === undefined || (found.mode & ofOthers) === 0) return;
  const isLinkOrSpecial = !found.isDirectory() && !(found.isFile() && found.nlink === 1);
  if (isLinkOrSpecial || found.uid !== (uid ?? found.uid)) return;
  await withOpened(path, async (file) => {
    if ((await placeOf(poolCalls, file.fd, path)) === path) await closeToOthers(file);
  });
}

async function closeToOthers(file: FileHandle): Promise<void> {
  await file.chmod((await file.stat()).mode & 0o7777 & ~ofOthers);
}

/** Lets `use` work on the file or folder at `path`, unless that is a symbolic link. Never rejects. */
async function withOpened(path: string, use: (file: FileHandle) => Promise<void>): Promise<void> {
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const file = await fs.open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK).catch(ignoreError);
  if (file === undefined) return;
  await use(file).catch(ignoreError);
  await file.close().catch(ignoreError);
}
