// Each running member of an application has a socket in the folder `.sockets` of its data directory, for
// scripts and commands. Only the folder's owner can enter it, so a socket is private from its first moment.
// Each instance of a group that forms itself also has a control socket there: see forming/control.ts.
// A process that stands in for an instance has a third: see app/src/scripts/stand-in.ts.
//
// As with the lock, no name is used twice, so it is always safe to remove a socket that refuses. On Windows,
// the file is empty, and only tells the name of a pipe.
//
// Scripts and commands of other versions read these names, so their form must stay as it is.
import { randomBytes } from "node:crypto";
import fs from "node:fs/promises";
import net from "node:net";
import { join } from "node:path";
import { messageOf, RaftError } from "@quorate/core";
import { userId } from "../system/machine.ts";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { giveNewSocket, otherOwnerOf } from "./owner.ts";
import { giveNewFolder, restrict } from "./private-files.ts";
import { listenAtPath, openShortPath, type ShortPath } from "./socket-paths.ts";

/** The name of that folder. */
export const socketsFolderName = ".sockets";

/** The label of a control socket. It is not hexadecimal, so versions before 0.5.0 pass over such a socket. */
export const controlLabel = "control";

/** The time at which it was made, by which names are sorted; a process id; a label; and a random part. */
const socketName = /^[0-9a-z]{9}-(\d{1,10})-([0-9a-f]{0,24}|control|standin)-[0-9a-f]{8}$/;
const nameBytesMax = 54;
const isWindows = (): boolean => process.platform === "win32";

/** A connection to the socket of a member. */
export interface MemberSocket {
  readonly socket: net.Socket;
  readonly pid: number;
  /** What the member has given to `listenInDirectory`. */
  readonly label: string;
}

/**
 * Listens at a new socket in `directory`, and removes those of processes that are gone. `label` has up to 24
 * hexadecimal digits, or names its kind. The socket keeps no process alive. Resolves with the function
 * that removes it, which never rejects. Rejects if the directory cannot hold a socket, or cannot keep it from
 * other users.
 */
export async function listenInDirectory(
  directory: string,
  label: string,
  onConnection: (socket: net.Socket) => void,
): Promise<() => Promise<void>> {
  const folder = join(directory, socketsFolderName);
  const time = Date.now().toString(36).padStart(9, "0");
  const name = `${time}-${process.pid}-${label}-${randomBytes(4).toString("hex")}`;
  const server = net.createServer({ allowHalfOpen: true }, onConnection);
  await makePrivate(directory);
  const nearby = await addressesIn(folder);
  try {
    for (const other of await namesIn(folder)) {
      const isGone = await connect(nearby.of(other)).then(hangUp, isRefusal);
      if (isGone) await fs.rm(join(folder, other), { force: true });
    }
    await listenAtPath(server, nearby.of(name));
    if (isWindows()) await fs.writeFile(join(folder, name), "");
    await giveNewSocket(join(folder, name));
  } catch (error) {
    server.close();
    throw error;
  } finally {
    await nearby.close();
  }
  return async () => {
    server.close();
    await fs.rm(join(folder, name), { force: true }).catch(() => {});
  };
}

/**
 * Connects to the member in `directory` that has been running longest. Rejects with `unavailable` if there is
 * none, `unauthenticated` if it is another user's, and `storage_failed` if the directory cannot be read.
 */
export async function connectInDirectory(
  directory: string,
  kind: "http" | "control" | "standin" = "http",
): Promise<MemberSocket> {
  const folder = join(directory, socketsFolderName);
  let reason = "no running instance has a socket in this data directory";
  let nearby: Addresses | undefined;
  try {
    for (const name of await namesIn(folder)) {
      const [, pid, label = ""] = socketName.exec(name) ?? [];
      if ((/^[0-9a-f]*$/.test(label) ? "http" : label) !== kind) continue;
      if (nearby === undefined && !(await isPrivate(folder))) {
        reason = `${folder} is not a directory of this user alone, so its sockets are not trusted`;
        break;
      }
      nearby ??= await addressesIn(folder);
      try {
        return { socket: await connect(nearby.of(name)), pid: Number(pid), label };
      } catch (error) {
        if (isDenial(error)) throw error;
        if (isRefusal(error)) continue;
        reason = `process ${Number(pid)} takes no connection: ${messageOf(error)}`;
      }
    }
  } catch (error) {
    if (!isDenial(error)) throw storageError(`look at ${folder}`, error);
    const denial = `only the owner of ${folder} may use the instance there: run this as that user`;
    throw new RaftError("unauthenticated", denial, { cause: error });
  } finally {
    await nearby?.close();
  }
  throw new RaftError("unavailable", reason);
}

/** Whoever can write to the data directory could otherwise plant a socket. Root may visit any user. */
async function isPrivate(folder: string): Promise<boolean> {
  if (isWindows()) return true;
  const found = await fs.lstat(folder);
  return (
    found.isDirectory() && (found.mode & 0o077) === 0 && [0, found.uid].includes(userId() ?? -1)
  );
}

async function makePrivate(directory: string): Promise<void> {
  const folder = join(directory, socketsFolderName);
  const owner = await otherOwnerOf(directory);
  try {
    await fs.mkdir(folder, { mode: 0o700 });
    if (owner !== undefined) await giveNewFolder(folder);
  } catch (error) {
    if (systemCode(error) !== "EEXIST") throw error;
  }
  if (isWindows()) return;
  let found = await fs.lstat(folder);
  const isOwn = found.isDirectory() && [userId(), owner?.uid].includes(found.uid);
  // Kubernetes opens all files of a volume to a group, and a copy may have any mode.
  if (isOwn && (found.mode & 0o077) !== 0) {
    await restrict(join(await fs.realpath(directory), socketsFolderName), found.uid);
    found = await fs.lstat(folder);
  }
  if (isOwn && (found.mode & 0o077) === 0) return;
  throw new RaftError("storage_failed", `${folder} is not a directory of this user alone`);
}

/** The names of the sockets in `folder`, the oldest first. */
async function namesIn(folder: string): Promise<string[]> {
  const names = await fs.readdir(folder).catch((error: unknown) => {
    if (systemCode(error) !== "ENOENT" && systemCode(error) !== "ENOTDIR") throw error;
    return [];
  });
  return names.filter((name) => socketName.test(name)).sort();
}

/** Where to listen or connect for each name in a folder. */
interface Addresses extends Pick<ShortPath, "close"> {
  of(name: string): string;
}

async function addressesIn(folder: string): Promise<Addresses> {
  if (isWindows()) return { of: (name) => `\\\\.\\pipe\\quorate-${name}`, close: async () => {} };
  const short = await openShortPath(folder, nameBytesMax);
  return { of: (name) => join(short.path, name), close: () => short.close() };
}

/** Needs no deadline: the kernel accepts or refuses at once, even for a process that is stopped. */
function connect(path: string): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(path, () => resolve(socket)).on("error", reject);
  });
}

function hangUp(socket: net.Socket): false {
  socket.destroy();
  return false;
}

function isRefusal(error: unknown): boolean {
  return ["ECONNREFUSED", "ENOENT", "ENOTSOCK"].includes(systemCode(error) ?? "");
}

function isDenial(error: unknown): boolean {
  return systemCode(error) === "EACCES" || systemCode(error) === "EPERM";
}
