import { randomBytes } from "node:crypto";
import { readdir, rename, rm, rmdir } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { ignoreError, RaftError } from "@quorate/core";
import { watchFileName } from "@quorate/forming";
import { despiteReaders } from "./busy-files.ts";
import { openDataDirectory, openDirectory } from "./disk.ts";
import { gitIgnoreName } from "./git-ignore.ts";
import { socketsFolderName } from "./member-sockets.ts";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";

/** The temporary name under which `makeInPlace` creates a directory; a crash leaves it behind. */
const unfinished = /^\.making-[0-9a-f]{8}$/;
/** What the root of a volume has from the start, and what a process leaves that never had a log. */
const harmless = ["lost+found", gitIgnoreName, socketsFolderName, watchFileName];

/**
 * Whether `dataDir` exists and is empty. Throws `invalid_options` if it has any contents, apart from what
 * every volume contains and what an interrupted attempt left behind.
 */
export async function isEmptyDirectory(dataDir: string): Promise<boolean> {
  if (typeof dataDir !== "string" || dataDir === "") {
    throw refusal("dataDir must name a directory");
  }
  try {
    const names = await readdir(dataDir);
    const name = names.find((found) => !harmless.includes(found) && !unfinished.test(found));
    if (name === undefined) return true;
    throw refusal(`${dataDir} is not empty: it contains ${name}`);
  } catch (error) {
    if (error instanceof RaftError) throw error;
    if (systemCode(error) === "ENOENT") return false;
    throw storageError(`use ${dataDir}`, error);
  }
}

/**
 * Lets `make` create a directory under a temporary name, and renames it once it is complete. If the
 * directory already exists, it may be the root of a volume, so only the files are moved there. The first
 * file of the log comes last, once the others are durable, since they are refused without it. Removes what
 * an earlier attempt left behind.
 */
export async function makeInPlace(
  { dataDir, isThere }: { readonly dataDir: string; readonly isThere: boolean },
  make: (directory: string) => Promise<void>,
): Promise<void> {
  const suffix = `.making-${randomBytes(4).toString("hex")}`;
  const path = resolve(dataDir);
  const aside = isThere ? join(path, suffix) : `${path}${suffix}`;
  try {
    if (isThere) await removeUnfinished(path, "");
    // The parent need not exist, nor be readable.
    else await removeUnfinished(dirname(path), basename(path)).catch(ignoreError);
    await openDataDirectory(isThere ? path : aside);
    await make(aside);
    if (isThere) await moveFiles(aside, path);
    else await despiteReaders(() => rename(aside, path));
  } catch (error) {
    await rm(aside, { recursive: true, force: true });
    throw error instanceof RaftError ? error : storageError(`make ${path}`, error);
  }
  // Makes the names durable.
  const directory = await openDirectory(path);
  await directory.syncDirectory();
}

async function removeUnfinished(directory: string, prefix: string): Promise<void> {
  const left = (await readdir(directory)).filter(
    (name) => name.startsWith(prefix) && unfinished.test(name.slice(prefix.length)),
  );
  for (const name of left) await rm(join(directory, name), { recursive: true, force: true });
}

async function moveFiles(from: string, to: string): Promise<void> {
  const names = (await readdir(from)).sort();
  const logs = names.filter((name) => name.endsWith(".wal")).reverse();
  const [first] = logs.slice(-1);
  const disk = await openDirectory(to);
  for (const name of [...names.filter((other) => !logs.includes(other)), ...logs]) {
    if (name === first) await disk.syncDirectory();
    await despiteReaders(() => rename(join(from, name), join(to, name)));
  }
  await rmdir(from);
}

/** The error for options from which no data directory can be made. */
export function refusal(message: string): RaftError {
  return new RaftError("invalid_options", message);
}
