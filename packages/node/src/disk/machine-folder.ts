// The folder that a state machine gets, inside the directory of its log.
import { copyFile, open, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { type MachineFolder, machineFolderName } from "@quorate/runtime";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { despiteReaders } from "./busy-files.ts";
import { openDirectory } from "./disk.ts";
import { poolCalls } from "./file-calls.ts";
import { ownerOf } from "./host-directory.ts";
import { namesOrNone } from "./listing.ts";
import { giveNewFile } from "./owner.ts";
import { makePrivateFolder } from "./private-files.ts";
import { isGone } from "./snapshot-file.ts";

/** Opens the folder of a fixed member. Files that have outlived their log stay, since they may be the last copy. */
export async function openMemberFolder(dataDir: string): Promise<MachineFolder> {
  const path = join(dataDir, machineFolderName);
  await openDirectory(path);
  const isNew = (await ownerOf(dataDir)) === undefined && (await namesOrNone(path)).length === 0;
  return folderAt(path, isNew);
}

/**
 * Opens the folder of a copy on a host. The name of a new copy's folder becomes durable with the first file of
 * its log, before which the copy takes no part in its group.
 */
export async function openCopyFolder(directory: string, isNew: boolean): Promise<MachineFolder> {
  const path = join(directory, machineFolderName);
  try {
    await makePrivateFolder(path);
    if (isNew) return folderAt(path, isNew);
  } catch (error) {
    if (systemCode(error) !== "EEXIST") throw storageError(`create the folder ${path}`, error);
    if (!isNew) return folderAt(path, isNew);
    await despiteReaders(() => rm(path, { recursive: true })).catch((cause: unknown) => {
      throw storageError(`empty the folder ${path}`, cause);
    });
  }
  await openDirectory(path);
  return folderAt(path, isNew);
}

function folderAt(path: string, isNew: boolean): MachineFolder {
  let hadFiles = false;
  // A state machine that keeps its files elsewhere loses nothing to a cleaner of empty folders.
  const isDeleted = async (): Promise<boolean> => {
    hadFiles ||= (await namesOrNone(path)).length > 0;
    return hadFiles && isGone(path);
  };
  return { path, isNew, isDeleted };
}

/** Copies the state machine's folder, if there is one, from a directory that is not in use. The copy is durable. */
export async function copyMachineFolder(from: string, to: string): Promise<void> {
  const source = join(from, machineFolderName);
  if (!(await isGone(source))) await copyAll(source, join(to, machineFolderName));
}

/** Follows symbolic links, since the copy must not lead to the files of the original. */
async function copyAll(from: string, to: string): Promise<void> {
  const found = await stat(from);
  if (found.isDirectory()) {
    const disk = await openDirectory(to);
    for (const name of await readdir(from)) await copyAll(join(from, name), join(to, name));
    await disk.syncDirectory();
  } else if (found.isFile()) {
    await copyFile(from, to);
    const file = await open(to, process.platform === "win32" ? "r+" : "r");
    await giveNewFile(poolCalls, file.fd, to);
    await file.sync().finally(() => file.close());
  }
}
