// These functions inspect and prepare the numbered folders in the data directory of a local group.
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import {
  type ConfState,
  emptyConfState,
  type EntryId,
  isUpToDate,
  messageOf,
  type NodeId,
  RaftError,
  voteResult,
  votersOf,
} from "@quorate/core";
import { type FolderPool, InstanceFolder } from "@quorate/forming";
import { parseFileName } from "@quorate/wal";
import { numberedFoldersIn } from "../disk/data-directory.ts";
import { addressName } from "../disk/data-names.ts";
import { type DirectoryHolder, findHolder, lockDirectory } from "../disk/directory-lock.ts";
import { NodeDisk } from "../disk/disk.ts";
import { ReadOnlyDisk } from "../disk/read-only.ts";
import { inspectDataDir } from "../recovery/inspect-data-dir.ts";

/** The state of a folder at the moment when it was read. */
export interface FoundFolder {
  readonly path: string;
  readonly holder: DirectoryHolder | undefined;
  readonly hasLog: boolean;
  /** The origin of the founding that the folder's instance has accepted. */
  readonly accepted?: string;
  /** When the folder's log was last written, or 0 if it has no log. */
  readonly loggedAt: number;
}

/** Reads the folders in `root`, with the latest log first. Rejects with `corrupt` or `storage_failed`. */
export async function foldersIn(root: string): Promise<FoundFolder[]> {
  const paths = (await numberedFoldersIn(root)) ?? [];
  const folders = await Promise.all(paths.map(folderAt));
  return folders.toSorted((a, b) => b.loggedAt - a.loggedAt);
}

/** Returns the addresses that the running processes have written into their folders in `root`. */
export async function addressesIn(root: string): Promise<string[]> {
  const find = async (path: string): Promise<string | undefined> => {
    const holder = await findHolder(path);
    return holder && addressOf(path, holder);
  };
  const paths = (await numberedFoldersIn(root)) ?? [];
  const addresses = await Promise.all(paths.map(find));
  return addresses.flatMap((address) => address || []);
}

/**
 * Returns the address of the process that holds the folder `path`. It is empty if the process does not
 * listen yet, and undefined if the process is not part of a local group.
 */
export async function addressOf(
  path: string,
  holder: DirectoryHolder,
): Promise<string | undefined> {
  const text = await readFile(join(path, addressName), "utf8").catch(() => "");
  const [pid, address] = text.split(" ");
  return holder.pid === undefined || pid === `${holder.pid}` ? address : undefined;
}

/**
 * Prepares the best of the logs in `paths` to be continued, and sets the others aside, so that they can
 * never elect a leader again. The first log with entries decides which group is kept. Resolves as
 * `FolderPool.exchange` does. Rejects if a log is damaged, or with `locked` if one is in use.
 */
export async function keepBestLog(paths: readonly string[]): ReturnType<FolderPool["exchange"]> {
  const locks = [];
  try {
    for (const path of paths) locks.push(await lockDirectory(path));
    const logs = [];
    for (const path of paths) logs.push(await logAt(path));
    const { origin } = logs.find(({ last }) => last.index > 0) ?? {};
    const isOurs = (log: Log): boolean => !origin || !log.origin || log.origin === origin;
    const [best] = logs
      .filter(isOurs)
      .toSorted((a, b) => b.last.term - a.last.term || b.last.index - a.last.index);
    // The best log is changed last, so that a crash in between leaves a group that has only lost members.
    for (const log of logs.filter((other) => other !== best)) {
      if (log.folder.state.kind === "continuing") await log.folder.set({ kind: "empty" });
      else await log.folder.retire(isOurs(log) ? "removed" : "yielded");
    }
    if (best?.folder.state.kind !== "member") return undefined;
    await (best.last.index > 0
      ? best.folder.retire("continued")
      : best.folder.set({ kind: "empty" }));
    const hasStranger = logs.some((log) => !isOurs(log) && log.last.index > 0);
    const stranger = "the data directory also had the log of another group, which was set aside";
    return { doubt: hasStranger ? stranger : doubtOf(best, logs.filter(isOurs)) };
  } finally {
    await Promise.all(locks.map((lock) => lock.release()));
  }
}

/**
 * Says why `best` may lack committed entries. It lacks none if the `logs` of its group would elect it
 * (§5.4.1), by the configuration that it knows to be committed. A log that may have lost entries counts as
 * in an election: if `best` reaches as far as it may have, or if the logs of all voters are there.
 */
function doubtOf(best: Log, logs: readonly Log[]): string | undefined {
  const voters = votersOf(best.confState);
  const ids = [...voters.incoming.union(voters.outgoing)];
  if (ids.length === 0) {
    return "the best log in the data directory does not say who the voters were";
  }
  const found = ids.filter((id) => logs.some((log) => log.id === id));
  if (found.length === ids.length) return undefined;
  const whole = found.filter((id) =>
    logs.every((log) => log.id !== id || isUpToDate(best.last, log.doubted ?? log.last)),
  );
  if (voteResult(voters, (id) => whole.includes(id)) === "won") return undefined;
  return (
    `the data directory has an intact log of only ${whole.length} of the ${ids.length} voters, and the ` +
    "others may have stored later writes. Their folders were deleted, moved or damaged"
  );
}

interface Log {
  readonly folder: InstanceFolder;
  readonly origin: string | undefined;
  readonly last: EntryId;
  readonly confState: ConfState;
  readonly id?: NodeId | undefined;
  /** How far the log may once have reached, if it may have lost entries. */
  readonly doubted?: EntryId | undefined;
}

async function logAt(path: string): Promise<Log> {
  const folder = await InstanceFolder.open(new NodeDisk(path));
  // An earlier call has already chosen this log as the best.
  if (folder.state.kind === "continuing") {
    const last = { term: Number.MAX_SAFE_INTEGER, index: 1 };
    return { folder, origin: undefined, last, confState: emptyConfState };
  }
  const { log, origin, confState } = await inspectDataDir(path);
  const [damage] = log.damages;
  if (damage !== undefined) throw unusable(path, damage);
  const { last, identity, doubted } = log;
  return { folder, origin: origin?.id, last, confState, id: identity?.nodeId, doubted };
}

async function folderAt(path: string): Promise<FoundFolder> {
  const holder = await findHolder(path);
  const content = await InstanceFolder.peek(new ReadOnlyDisk(path)).catch((error: unknown) => {
    throw unusable(path, error);
  });
  return { path, holder, ...content, loggedAt: content.hasLog ? await loggedAt(path) : 0 };
}

async function loggedAt(path: string): Promise<number> {
  const names = await readdir(path).catch(() => []);
  const files = await Promise.all(
    names
      .filter((name) => parseFileName(name)?.kind === "wal")
      .map((name) => stat(join(path, name)).catch(() => undefined)),
  );
  return Math.max(1, ...files.map((file) => file?.mtimeMs ?? 0));
}

function unusable(path: string, cause: unknown): RaftError {
  const [code, reason] =
    cause instanceof RaftError
      ? [cause.code, cause.reason]
      : (["storage_failed", messageOf(cause)] as const);
  return new RaftError(code, `to start without ${path}, move that folder away: ${reason}`, {
    cause,
  });
}
