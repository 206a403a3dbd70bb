// Each running member of an application has a socket in the folder `.sockets` of its data directory, for
// scripts and commands. Only the folder's owner can enter it, so a socket is private from its first moment.
// Each instance of a group that forms itself also has a control socket there: see forming/control.ts.
// A process that stands in for an instance has a third: see app/src/scripts/stand-in.ts.
//
// Kubernetes opens all files of a volume to a group, even beside a running member, and a pod may return as
// another user. While the folder is open, a member lets nobody in, and a script trusts no socket there.
// The member then repairs the folder.
//
// As with the lock, no name is used twice, so it is always safe to remove a socket that refuses. On Windows,
// the file is empty, and only tells the name of a pipe.
//
// Scripts and commands of other versions read these names, so their form must stay as it is.
import { randomBytes } from "node:crypto";
import syncFs, { type Stats } from "node:fs";
import fs from "node:fs/promises";
import net from "node:net";
import { join, resolve as resolvePath } from "node:path";
import { ignoreError, messageOf, punctuated, RaftError } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import { GuestClock } from "../system/clock.ts";
import { userId } from "../system/machine.ts";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { unlessRefused } from "../system/unless-refused.ts";
import { giveNewSocket, otherOwnerOf } from "./owner.ts";
import { giveNewFolder, restrict } from "./private-files.ts";
import { listenAtPath, openShortPath, relativeShortPath, type ShortPath } from "./socket-paths.ts";

/** The name of that folder. */
export const socketsFolderName = ".sockets";

/** The label of a control socket. It is not hexadecimal, so versions before 0.5.0 pass over such a socket. */
export const controlLabel = "control";

/** The time at which it was made, by which names are sorted; a process id; a label; and a random part. */
const socketName = /^[0-9a-z]{9}-(\d{1,10})-([0-9a-f]{0,24}|control|standin)-[0-9a-f]{8}$/;
const nameBytesMax = 54;
/** How often a member checks that the folder is still private, in milliseconds. */
const lookMs = 2000;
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
 *
 * If the folder later ceases to be private, the socket is made anew. While that fails, `warn` is called once.
 */
export async function listenInDirectory(
  directory: string,
  label: string,
  onConnection: (socket: net.Socket) => void,
  warn: (error: RaftError) => void = ignoreError,
): Promise<() => Promise<void>> {
  const absolute = resolvePath(directory);
  const time = Date.now().toString(36).padStart(9, "0");
  const listen = (): Promise<OwnSocket | RaftError> => {
    const name = `${time}-${process.pid}-${label}-${randomBytes(4).toString("hex")}`;
    return listenAt(absolute, name, onConnection).catch((error: unknown) =>
      unreachable(absolute, label, error),
    );
  };
  let own = await listen();
  if (own instanceof RaftError) throw own;
  const scope = new Scope(new GuestClock());
  const keep = async (): Promise<void> => {
    for (;;) {
      await scope.sleep(lookMs, { keepAlive: false });
      const former = own instanceof RaftError ? undefined : own;
      if (scope.isRunning && (await former?.needsRepair()) === false) continue;
      await former?.remove();
      if (!scope.isRunning) return;
      own = await listen();
      if (own instanceof RaftError && former !== undefined) warn(own);
    }
  };
  const keeping = keep();
  return () => {
    scope.stop();
    return keeping;
  };
}

/** A socket at which this process listens. Neither method rejects. */
interface OwnSocket {
  /** False if the folder is gone: whoever deletes a data directory must not find it filled again. */
  needsRepair(): Promise<boolean>;
  remove(): Promise<void>;
}

async function listenAt(
  directory: string,
  name: string,
  onConnection: (socket: net.Socket) => void,
): Promise<OwnSocket> {
  const folder = join(directory, socketsFolderName);
  const path = join(folder, name);
  const made = await makePrivate(directory);
  const isAsMade = (found: Stats): boolean => found.uid === made.uid && isClosed(found);
  // Another listener may repair the folder before this one has seen it open. By then, another user may have
  // got hold of the socket, or put a file in its place, so the socket must be unchanged as well.
  let madeSocket: Stats | undefined;
  const isSame = (found: Stats): boolean =>
    (["mode", "uid", "gid"] as const).every((key) => found[key] === (madeSocket ?? found)[key]);
  // These calls are synchronous so that a command also gets in when the thread pool is full.
  const isGuarded = (): boolean =>
    isAsMade(syncFs.lstatSync(folder)) && isSame(syncFs.lstatSync(path));
  const server = net.createServer({ allowHalfOpen: true }, (socket) => {
    if (isWindows() || unlessRefused(isGuarded) === true) onConnection(socket);
    else socket.destroy();
  });
  const nearby = await addressesIn(folder);
  try {
    for (const other of await namesIn(folder)) {
      const isGone = await connect(nearby.of(other)).then(hangUp, isRefusal);
      if (isGone) await fs.rm(join(folder, other), { force: true });
    }
    await listenAtPath(server, nearby.of(name));
    if (isWindows()) await fs.writeFile(path, "");
    await giveNewSocket(path);
    madeSocket = await fs.lstat(path);
  } catch (error) {
    server.close();
    throw error;
  } finally {
    await nearby.close();
  }
  return {
    async needsRepair() {
      const found = await fs.lstat(folder).catch(ignoreError);
      if (found === undefined) return false;
      return !isAsMade(found) || (await fs.lstat(path).then(isSame, ignoreError)) !== true;
    },
    async remove() {
      server.close();
      await fs.rm(path, { force: true }).catch(ignoreError);
    },
  };
}

function unreachable(directory: string, label: string, cause: unknown): RaftError {
  const who = label === controlLabel ? '"quorate continue"' : "scripts and commands";
  const reason = cause instanceof RaftError ? cause.reason : messageOf(cause);
  const why =
    hiddenUserProblem() ??
    `${punctuated(reason)} Remove ${socketsFolderName} there, check that the file system keeps ` +
      "owners and modes, and restart the process";
  const message = `${who} cannot reach this process through ${directory}: ${why}`;
  return new RaftError("storage_failed", message, { cause });
}

/** Without its user id, a process cannot check who owns the folder. Undefined if it has that id. */
function hiddenUserProblem(): string | undefined {
  if (isWindows() || userId() !== undefined) return undefined;
  return "this process may not read its user id. In Deno, add --allow-sys=uid";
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
        reason =
          hiddenUserProblem() ??
          `${folder} is not a directory of this user alone, so its sockets are not trusted`;
        break;
      }
      nearby ??= await addressesIn(folder);
      if (await isPlanted(folder, name)) continue;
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
  return isClosed(found) && [0, found.uid].includes(userId() ?? -1);
}

/** Whether another user has put `name` into `folder`, which was then open to that user. */
async function isPlanted(folder: string, name: string): Promise<boolean> {
  const { uid } = await fs.lstat(folder);
  const found = await fs.lstat(join(folder, name)).catch(ignoreError);
  return found !== undefined && ![0, uid].includes(found.uid);
}

/** Whether `found` is a folder that only its owner can use. Windows has no modes. */
function isClosed(found: Stats): boolean {
  return isWindows() || (found.isDirectory() && (found.mode & 0o077) === 0);
}

/** Creates or repairs the folder for sockets, and returns its owner and mode. */
async function makePrivate(directory: string): Promise<Stats> {
  const folder = join(directory, socketsFolderName);
  const owner = await otherOwnerOf(directory);
  const isOwn = ({ uid }: Stats): boolean => isWindows() || [userId(), owner?.uid].includes(uid);
  const earlier = await fs.lstat(folder).catch(ignoreError);
  if (earlier?.isDirectory() === true && !isOwn(earlier)) {
    // Only its owner can change the mode of a folder, so that of another user is replaced. If it is private,
    // its sockets may be in use, and it is removed only if there are none.
    const names = isClosed(earlier) ? [] : await namesIn(folder);
    for (const name of names) await fs.unlink(join(folder, name)).catch(ignoreError);
    await fs.rmdir(folder).catch(ignoreError);
  }
  try {
    await fs.mkdir(folder, { mode: 0o700 });
    if (owner !== undefined) await giveNewFolder(folder);
  } catch (error) {
    if (systemCode(error) !== "EEXIST") throw error;
  }
  let found = await fs.lstat(folder);
  if (found.isDirectory() && isOwn(found) && !isClosed(found)) {
    await restrict(join(await fs.realpath(directory), socketsFolderName), found.uid);
    found = await fs.lstat(folder);
  }
  if (isOwn(found) && isClosed(found)) return found;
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
  const short = await openShortPath(folder, nameBytesMax).catch((error: unknown) => {
    // A sandbox, such as Deno's, may forbid both /proc and the temporary directory.
    const relative = relativeShortPath(folder, nameBytesMax);
    if (relative === undefined) throw error;
    return relative;
  });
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
