// The commands `snapshot save` and `snapshot restore` for groups on hosts. This process reads and writes the
// files, since the host may run as a user who cannot.
import { sep } from "node:path";
import { ApiError } from "@quorate/client";
import { ignoreError, RaftError } from "@quorate/core";
import {
  findGroupFiles,
  isFolderPath,
  openDataDirectory,
  readBackupFolder,
  restoreGroupFiles,
  type SavedGroup,
  savedGroupOf,
  saveGroupFiles,
} from "@quorate/node";
import { allEnded } from "@quorate/runtime";
import { type HostClient, needHost } from "../group/host-client.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { withOutput } from "../shell/files.ts";
import { print } from "../shell/output.ts";
import { printable } from "../shell/printable.ts";

/** The settings of both commands. */
export interface GroupSnapshotSettings {
  readonly endpoints: readonly string[];
  /** How long to wait for a majority of the hosts, in milliseconds. */
  readonly timeoutMs: number;
  /** How long one file may take to be saved, or one name to be restored; undefined for an hour. */
  readonly transferMs: number | undefined;
  readonly group?: string;
  readonly all?: boolean;
  readonly as?: string;
}

/** How many names are saved or restored at a time. */
const parallelCountMax = 8;

/** Saves one group, or all of them. */
export async function groupSaveCommand(
  path: string | undefined,
  settings: GroupSnapshotSettings,
): Promise<number> {
  const { group, endpoints } = settings;
  if (path === undefined || path === "") {
    throw new CommandError("give the folder or the file to save to");
  }
  if (path === "-" && group === undefined) {
    throw new CommandError("--all needs a folder, since standard output takes only one file");
  }
  const host = await needHost(
    endpoints,
    `snapshot save ${group === undefined ? "--all" : "--group"}`,
  );
  try {
    if (group === undefined) {
      return await saveAll(host, path.endsWith(sep) ? path : path + sep, settings);
    }
    return await withOutput(path, async (file) => {
      await save(host, group, file, settings);
      return exitStatus.ok;
    });
  } catch (error) {
    throw dataDirError(error, ["invalid_argument"]);
  }
}

async function save(
  host: HostClient,
  name: string,
  path: string,
  settings: GroupSnapshotSettings,
): Promise<void> {
  const found = await host.find(name, { timeoutMs: settings.timeoutMs });
  const paths = await saveGroupFiles(name, found, path, () => ({ timeoutMs: settings.transferMs }));
  const ends = paths.length > 1 ? [paths[0], paths.at(-1)] : paths;
  print(`saved ${printable(name)} to ${ends.join(" … ")}`);
}

async function saveAll(
  host: HostClient,
  folder: string,
  settings: GroupSnapshotSettings,
): Promise<number> {
  const listNames = (): Promise<string[]> => host.names({ timeoutMs: settings.timeoutMs });
  const names = await listNames();
  await openDataDirectory(folder);
  const counts = { saved: 0, removed: 0, failed: 0 };
  const existing = new Set(names);
  await inParallel(names, async (name) => {
    try {
      await save(host, name, folder, settings);
      counts.saved += 1;
    } catch (error) {
      const reason = reasonOf(error);
      // A removal in the midst of a backup shows as any error of the copy.
      if ((await listNames().catch(ignoreError))?.includes(name) === false) {
        existing.delete(name);
        counts.removed += 1;
        return print(`skipped ${printable(name)}, which was removed meanwhile`);
      }
      counts.failed += 1;
      complain(`could not save ${printable(name)}: ${reason}`);
    }
  });
  await tellOfLeftovers(folder, existing);
  print(`${counts.saved} saved, ${counts.removed} removed meanwhile, ${counts.failed} failed`);
  return counts.failed === 0 ? exitStatus.ok : exitStatus.failed;
}

/** Names the older files that would change what `restore --all` does. No backup is ever deleted. */
async function tellOfLeftovers(folder: string, existing: ReadonlySet<string>): Promise<void> {
  for (const [name, files] of (await readBackupFolder(folder)).groups) {
    if (!existing.has(name)) {
      const paths = files.map(({ path }) => path).join(", ");
      complain(
        `${printable(name)} no longer exists, and restore --all would bring it back from ${paths}`,
      );
      continue;
    }
    try {
      savedGroupOf(files);
    } catch (error) {
      complain(`restore --all would refuse ${printable(name)}: ${reasonOf(error)}`);
    }
  }
}

/** Restores one group, or all in a folder. */
export async function groupRestoreCommand(
  path: string,
  settings: GroupSnapshotSettings,
): Promise<number> {
  const host = await needHost(settings.endpoints, "snapshot restore without --data-dir");
  if (settings.all === true) return await restoreAll(host, path, settings);
  const group = await findGroupFiles(path, settings.group, "--group");
  await restore(host, { ...group, name: settings.as ?? group.name }, settings);
  return exitStatus.ok;
}

async function restore(
  host: HostClient,
  group: SavedGroup,
  settings: GroupSnapshotSettings,
): Promise<void> {
  const hosts = await restoreGroupFiles(host, group, { timeoutMs: settings.transferMs });
  const shards =
    group.count === 0 ? "" : ` with ${group.count} ${group.count === 1 ? "shard" : "shards"}`;
  print(
    `restored ${printable(group.name)}${shards} on ${hosts.length === 1 ? "host" : "hosts"} ${hosts.join(", ")}`,
  );
}

async function restoreAll(
  host: HostClient,
  folder: string,
  settings: GroupSnapshotSettings,
): Promise<number> {
  if (!(await isFolderPath(folder))) {
    throw new CommandError(`--all needs a folder, and ${folder} is none`);
  }
  const { groups, others } = await readBackupFolder(folder);
  if (groups.size + others.length === 0) {
    throw new CommandError(`${folder} has no files that end in .qsnap or .snap`);
  }
  const existing = new Set(await host.names({ timeoutMs: settings.timeoutMs }));
  const counts = { restored: 0, existing: 0, failed: others.length };
  for (const { path, reason } of others) complain(`could not restore ${path}: ${reason}`);
  const skip = (name: string): void => {
    counts.existing += 1;
    print(`skipped ${printable(name)}, which exists`);
  };
  await inParallel([...groups], async ([name, files]) => {
    if (existing.has(name)) return skip(name);
    try {
      await restore(host, savedGroupOf(files), settings);
      counts.restored += 1;
    } catch (error) {
      if (error instanceof ApiError && error.code === "group_exists") return skip(name);
      counts.failed += 1;
      complain(`could not restore ${printable(name)}: ${reasonOf(error)}`);
    }
  });
  print(`${counts.restored} restored, ${counts.existing} existed, ${counts.failed} failed`);
  return counts.failed === 0 ? exitStatus.ok : exitStatus.failed;
}

async function inParallel<Item>(
  items: readonly Item[],
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const left = items.values();
  const takeTurns = async (): Promise<void> => {
    for (const item of left) await work(item);
  };
  const workers = Array.from({ length: parallelCountMax }, takeTurns);
  await allEnded(workers);
  // An unexpected error has left a name undone, so the command must not report success.
  await Promise.all(workers);
}

/** Why the work for one name has failed. Throws `error` if it is a bug. */
function reasonOf(error: unknown): string {
  if (error instanceof RaftError) return error.reason;
  if (!(error instanceof ApiError)) throw error;
  const doubt =
    error.outcome === "unknown" ? " (it may still take effect: run the command again)" : "";
  return `${error.code}: ${error.message}${doubt}`;
}

function complain(message: string): void {
  process.stderr.write(`quorate: ${message}\n`);
}
