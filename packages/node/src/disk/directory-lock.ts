/**
 * Ensures that only one process uses a data directory, with locks that end with their holder.
 *
 * Node.js has no `flock`. A file with a process id in it outlives a crash, and ids are reused. The kernel
 * closes a listening socket however its process ends, while a stopped process keeps it. That is exactly how
 * a lock must behave: connecting fails once its holder is gone.
 *
 * But a socket leaves its file behind, and a process that removes a dead one must not remove a live one that
 * has just taken its place. So no name is ever used twice, and nothing is ever replaced. To take the lock, a
 * process
 *
 * 1. listens on a socket under a pending name, and only then gives it its published name;
 * 2. lists the published names, connects to each, and removes those whose process is gone;
 * 3. holds the lock if no other is alive, and otherwise withdraws its own.
 *
 * Of two processes, the one that publishes later sees both sockets, so two can never hold the lock. Two that
 * start at the same time may both withdraw; they try again after a random wait.
 *
 * A process that dies keeps its sockets until its last thread has ended, so none of its writes come after
 * its lock is gone. On macOS a stopped holder looks dead once its queue of connections is full, which takes
 * about a hundred attempts; Linux tells the two apart.
 *
 * The lock works between processes of one kernel, containers included. It does not work between machines
 * that share a directory over a network, where no log should be kept anyway.
 *
 * @module
 */
import { createHash, randomBytes } from "node:crypto";
import fs from "node:fs/promises";
import net from "node:net";
import { join, resolve } from "node:path";
import { orElse, processWide, RaftError } from "@quorate/core";
import { type AbortSignalLike, checkWanted, Scope } from "@quorate/runtime";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { hostDirectoryOf } from "./host-directory.ts";
import { giveNewSocket } from "./owner.ts";
import { listenAtPath, openShortPath } from "./socket-paths.ts";

/**
 * The lock on a directory, which only this process uses until `release`, or until the process ends
 * in any way.
 */
export interface DirectoryLock {
  /** Releases the directory. Safe to call again. */
  release(): Promise<void>;
}

/** How often to retry when other processes are also trying, or do not say whether they hold the lock. */
const attemptCountMax = 12;
/** How long a holder has to say that it holds the lock. A stopped one never does, and counts as alive. */
const greetingTimeoutMs = 100;

/** The directories that this process has locked. Its id would not tell: containers have the same ones. */
const heldHere = processWide("lockedDirectories", () => new Set<string>());

const pendingPrefix = ".locking-";
/** A prefix, a process id and sixteen digits. */
const nameBytesMax = 36;
const publishedName = /^\.lock-(\d+)-[0-9a-f]{16}$/;

/**
 * Locks `directory`, which must exist. Throws `locked` if another process, or another part of this
 * one, has locked it, `storage_failed` if the directory cannot hold a lock, and `aborted` if
 * `signal` is aborted while other processes are also trying to lock it.
 */
export async function lockDirectory(
  directory: string,
  signal?: AbortSignalLike,
): Promise<DirectoryLock> {
  const path = await fs.realpath(resolve(directory)).catch((error: unknown) => {
    throw storageError(`lock ${directory}`, error);
  });
  return process.platform === "win32" ? lockByPipe(path) : lockBySocket(path, signal);
}

/** The process that uses a directory. */
export interface DirectoryHolder {
  /** The process id; undefined where the system does not provide it. */
  readonly pid: number | undefined;
}

/**
 * Finds the process that has locked `directory`, or is about to. Resolves with undefined if there
 * is none. Changes nothing in the directory, so the answer may be out of date a moment later.
 * Throws `storage_failed` if the holder cannot be determined.
 */
export async function findHolder(directory: string): Promise<DirectoryHolder | undefined> {
  try {
    const own = await fs.realpath(resolve(directory));
    // A host has one lock for all its logs.
    const path = hostDirectoryOf(own) ?? own;
    if (process.platform === "win32") {
      return (await probe(pipeName(path))) === "dead" ? undefined : { pid: undefined };
    }
    return await findSocket(path);
  } catch (error) {
    throw storageError(`look at ${directory}`, error);
  }
}

async function findSocket(directory: string): Promise<DirectoryHolder | undefined> {
  const nearby = await openShortPath(directory, nameBytesMax);
  try {
    for (const name of await fs.readdir(directory)) {
      const pid = publishedName.exec(name)?.[1];
      if (pid === undefined) continue;
      // It may not be allowed to connect to another user's process, which also counts as alive.
      const state = await probe(join(nearby.path, name)).catch(orElse("alive"));
      if (state !== "dead") return { pid: Number(pid) };
    }
    return undefined;
  } finally {
    await nearby.close();
  }
}

async function lockBySocket(
  directory: string,
  signal: AbortSignalLike | undefined,
): Promise<DirectoryLock> {
  const nearby = await openShortPath(directory, nameBytesMax);
  try {
    for (let attempt = 1; ; attempt++) {
      const claim = await publish(directory, nearby.path);
      const others = claim === undefined ? [] : await decide(directory, nearby.path, claim);
      if (claim !== undefined && others.length === 0) return claim;
      checkWanted(signal);
      const holder = others.find((other) => other.holds) ?? others[0];
      if (holder !== undefined && (holder.holds || attempt >= attemptCountMax)) {
        throw inUse(directory, `process ${holder.pid}`);
      }
      if (attempt >= attemptCountMax) throw new RaftError("locked", `${directory} is in use`);
      await new Scope(new UnfakedClock()).sleep(Math.random() * 5 * attempt);
    }
  } catch (error) {
    throw error instanceof RaftError ? error : storageError(`lock ${directory}`, error);
  } finally {
    await nearby.close();
  }
}

function inUse(directory: string, user: string, options?: { cause: unknown }): RaftError {
  const by = heldHere.has(directory)
    ? `process ${process.pid}, which is this very process: reuse what it has ` +
      "already opened there, or close that first"
    : user;
  return new RaftError("locked", `${directory} is in use by ${by}`, options);
}

/** A published socket of this process: at first an attempt, and after `hold` the lock. */
interface LockAttempt extends DirectoryLock {
  readonly name: string;
  hold(): Promise<void>;
}

/**
 * Steps 2 and 3. Returns the others for which the claim was withdrawn; if there are none, it holds the lock.
 */
async function decide(directory: string, nearby: string, claim: LockAttempt): Promise<Other[]> {
  try {
    const others = await findOthers(directory, nearby, claim.name);
    await (others.length === 0 ? claim.hold() : claim.release());
    return others;
  } catch (error) {
    // A socket left published would look like a holder for as long as this process lives.
    await claim.release();
    throw error;
  }
}

/** Step 1. Returns undefined if a new holder removed the pending name while tidying up. */
async function publish(directory: string, nearby: string): Promise<LockAttempt | undefined> {
  const suffix = `${process.pid}-${randomBytes(8).toString("hex")}`;
  const [pending, name] = [`${pendingPrefix}${suffix}`, `.lock-${suffix}`];
  let holds = false;
  const server = net.createServer((socket) => {
    socket.on("error", () => socket.destroy());
    // Closed at once. If it stayed open until the visitor hung up, which a stopped one never does, `close`
    // would have to wait.
    socket.write(holds ? "held" : "trying");
    socket.destroySoon();
  });
  await listenAtPath(server, join(nearby, pending));
  const release = async (): Promise<void> => {
    if (holds && server.listening) heldHere.delete(directory);
    await new Promise<void>((done) => {
      server.close(() => done());
    });
    await unlink(join(directory, name));
  };
  const hold = async (): Promise<void> => {
    holds = true;
    heldHere.add(directory);
    // Removes the pending name of any process that crashed before publishing. A live one loses its attempt.
    const names = await fs.readdir(directory);
    const left = names.filter((found) => found.startsWith(pendingPrefix));
    await Promise.all(left.map((found) => unlink(join(directory, found))));
  };
  try {
    // The directory's owner could not connect to a socket of root, and so could not tell that it is dead.
    await giveNewSocket(join(directory, pending));
    await fs.rename(join(directory, pending), join(directory, name));
  } catch (error) {
    await release();
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
  return { name, hold, release };
}

/** Another process that has the lock, or is trying to get it. */
interface Other {
  readonly pid: number;
  /**
   * Whether it said that it has the lock. If not, it is still trying, or is too busy or stopped to answer.
   */
  readonly holds: boolean;
}

/** Step 2. It is always safe to remove a dead socket: its name is never used again. */
async function findOthers(directory: string, nearby: string, own: string): Promise<Other[]> {
  const others: Other[] = [];
  for (const name of await fs.readdir(directory)) {
    const pid = publishedName.exec(name)?.[1];
    if (pid === undefined || name === own) continue;
    const state = await probe(join(nearby, name));
    if (state === "dead") await unlink(join(directory, name));
    else others.push({ pid: Number(pid), holds: state === "held" });
  }
  return others;
}

/**
 * Queries the socket at `path`. A stopped process still counts as alive: the kernel accepts connections on
 * its behalf, or reports that the queue is full, which differs from the refusal of a dead socket.
 */
function probe(path: string): Promise<"dead" | "held" | "alive"> {
  return new Promise((done, fail) => {
    let greeting = "";
    const socket = net.connect(path);
    const timer = setTimeout(() => finish("alive"), greetingTimeoutMs);
    const finish = (state: "dead" | "held" | "alive"): void => {
      clearTimeout(timer);
      socket.destroy();
      done(state);
    };
    socket.setEncoding("utf8");
    socket.on("data", (text: string) => {
      greeting += text;
    });
    socket.on("end", () => finish(greeting === "held" ? "held" : "alive"));
    socket.on("error", (error) => {
      const code = systemCode(error);
      if (code === "ECONNREFUSED" || code === "ENOENT") finish("dead");
      else if (code === "EACCES") {
        clearTimeout(timer);
        fail(error);
      } else finish("alive");
    });
  });
}

/** On Windows, pipes have names of their own, separate from files, and vanish with their process. */
async function lockByPipe(directory: string): Promise<DirectoryLock> {
  const server = net.createServer((socket) => socket.destroy());
  try {
    await listenAtPath(server, pipeName(directory));
  } catch (error) {
    const code = systemCode(error);
    if (code !== "EADDRINUSE" && code !== "EACCES") throw storageError(`lock ${directory}`, error);
    throw inUse(directory, "another process", { cause: error });
  }
  heldHere.add(directory);
  return {
    release: () =>
      new Promise((done) => {
        if (server.listening) heldHere.delete(directory);
        server.close(() => done());
      }),
  };
}

function pipeName(directory: string): string {
  const name = createHash("sha256").update(directory.toLowerCase()).digest("hex");
  return `\\\\.\\pipe\\quorate-${name}`;
}

async function unlink(path: string): Promise<void> {
  try {
    await fs.unlink(path);
  } catch (error) {
    if (systemCode(error) !== "ENOENT") throw error;
  }
}
