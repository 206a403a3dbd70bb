// The code of `recoverGroups`, which only its first call loads.
import { randomUUID } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { join, resolve, sep } from "node:path";
import { asError, messageOf, RaftError, shown } from "@quorate/core";
import {
  CatalogMachine,
  catalogName,
  type CatalogState,
  copyInDirectory,
  groupIdsOf,
  isDamage,
  isGone,
  isRetired,
  type NameRecord,
} from "@quorate/host";
import { backUpTo, type GivenMachine, type Network, refuse } from "@quorate/runtime";
import { inspectLog, openSnapshot } from "@quorate/wal";
import { encodeGroupLabel } from "@quorate/wire";
import { findHolder } from "../disk/directory-lock.ts";
import { openDataDirectory } from "../disk/disk.ts";
import { hostFolderName, ownerOf } from "../disk/host-directory.ts";
import { namesOrNone } from "../disk/listing.ts";
import { ReadOnlyDisk } from "../disk/read-only.ts";
import { writeSnapshotFile } from "../disk/snapshot-file.ts";
import { inspectDataDir } from "../recovery/inspect-data-dir.ts";
import { planRecovery } from "../recovery/plan.ts";
import { recoverAsPlanned } from "../recovery/recover-replica.ts";
import { openInDirectory } from "../replica/start.ts";
import { NodeClock } from "../system/clock.ts";
import { warnThrough } from "../system/warnings.ts";
import type { RecoveredGroup, RecoverGroupsOptions } from "./options.ts";
import { groupFileName } from "./save-files.ts";

/** A recovered group has one member, and so needs no peers. */
const noNetwork: Network = {
  open: async () => {},
  send: () => false,
  setPeers() {},
  setRemoved() {},
  close: async () => {},
};
/** How long one group may take to apply its log and to be saved, in milliseconds. */
const timeoutMs = 3_600_000;

/** One group or shard that is to be saved. */
interface Task {
  readonly named: NameRecord;
  readonly shard: number;
  readonly stateMachine: GivenMachine<never, unknown>;
  /** The file of its backup. */
  readonly path: string;
  /** The same for all shards, since a restore takes only files of one cluster. */
  readonly clusterId: string;
  readonly warn: (error: unknown) => void;
}

/** See `recoverGroups`. */
export async function recoverFromHosts(options: RecoverGroupsOptions): Promise<RecoveredGroup[]> {
  await check(options);
  const { dataDirs, groups, into } = options;
  const warn = warnThrough(options.onError);
  const catalog = await newestCatalogOf(dataDirs);
  const copies = await copiesIn(dataDirs, catalog);
  await openDataDirectory(into);
  const clusterId = `recovered-${randomUUID()}`;
  const results: RecoveredGroup[] = [];
  for (const named of catalog.names.values()) {
    const { name, first, count } = named;
    if (isRetired(catalog, named) || catalog.restores.has(first)) continue;
    const paths: string[] = [];
    try {
      const stateMachine = groups(name)?.stateMachine;
      if (stateMachine === undefined) continue;
      let mayBeLost = false;
      for (const [shard, id] of groupIdsOf(named).entries()) {
        const path = join(into, groupFileName(name, count > 0 ? shard : undefined));
        const task = { named, shard, stateMachine, path, clusterId, warn };
        if (await saveBestOf(copies.get(id) ?? [], task)) mayBeLost = true;
        paths.push(path);
      }
      results.push({ name, paths, mayBeLost, error: undefined });
    } catch (cause) {
      // Shards can only be restored together.
      for (const path of paths) await rm(path, { force: true });
      const code = cause instanceof RaftError ? cause.code : "state_machine_failed";
      const reason = `the group ${shown(name)} was not recovered, so restore its backup: ${messageOf(cause)}`;
      const error = new RaftError(code, reason, { cause });
      warn(error);
      results.push({ name, paths: [], mayBeLost: true, error });
    }
  }
  return results;
}

async function check(options: RecoverGroupsOptions): Promise<void> {
  const { dataDirs, groups, into }: Partial<RecoverGroupsOptions> = options ?? {};
  if (typeof groups !== "function") refuse("groups must be the function that the hosts had");
  if (typeof into !== "string" || into === "") refuse("into must name a folder");
  if (!Array.isArray(dataDirs) || dataDirs.length === 0) refuse("dataDirs must name a directory");
  for (const dataDir of options.dataDirs) {
    if ((await ownerOf(dataDir)) !== "host") refuse(`${dataDir} is no data directory of a host`);
    if (`${resolve(into)}${sep}`.startsWith(`${resolve(dataDir)}${sep}`)) {
      refuse(`into must be outside ${dataDir}, which must not change`);
    }
    if ((await findHolder(dataDir)) === undefined) continue;
    throw new RaftError("locked", `${dataDir} is in use: stop its host first`);
  }
}

/** What the host that knew most had seen committed. A host makes that durable before it opens a copy. */
async function newestCatalogOf(dataDirs: readonly string[]): Promise<CatalogState> {
  const reads = await Promise.allSettled(dataDirs.map(readCatalog));
  const found = reads.flatMap((read) => (read.status === "fulfilled" ? [read.value] : []));
  const errors = reads.flatMap((read) =>
    read.status === "rejected" ? [asError(read.reason)] : [],
  );
  const [newest] = found.toSorted((a, b) => b.index - a.index);
  if (newest !== undefined) return newest.state;
  throw new RaftError("corrupt", `no catalog can be read: ${errors.map(messageOf).join("; ")}`);
}

async function readCatalog(dataDir: string): Promise<{ state: CatalogState; index: number }> {
  const disk = new ReadOnlyDisk(join(dataDir, hostFolderName, catalogName));
  const { damages, snapshots, entries, hardState } = await inspectLog(disk, { keepsEntries: true });
  if (damages[0] !== undefined) throw damages[0];
  const machine = new CatalogMachine();
  const newest = snapshots.find(({ isNewest }) => isNewest);
  const start = newest?.stored?.snapshot.index ?? 0;
  if (newest !== undefined && start > 0) {
    const { reader } = await openSnapshot(disk, newest.name);
    await machine.snapshots.restore(reader.chunks()).finally(() => reader.close());
  }
  const index = Math.max(start, hardState.commitIndex);
  machine.apply(
    entries.filter(
      (entry) => entry.kind === "command" && entry.index > start && entry.index <= index,
    ),
  );
  return { state: machine.state, index };
}

/** The directories of the copies, by the id of their group. */
async function copiesIn(
  dataDirs: readonly string[],
  catalog: CatalogState,
): Promise<Map<number, string[]>> {
  const copies = new Map<number, string[]>();
  for (const folder of dataDirs.map((dataDir) => join(dataDir, hostFolderName))) {
    for (const name of await namesOrNone(folder)) {
      const copy = copyInDirectory(name);
      if (copy === undefined || isGone(catalog, copy.group, copy.node)) continue;
      copies.getOrInsert(copy.group, []).push(join(folder, name));
    }
  }
  return copies;
}

/** Saves the group from the best of `copies` that is usable. Resolves with whether writes may be lost. */
async function saveBestOf(copies: readonly string[], task: Task): Promise<boolean> {
  const failures: unknown[] = [];
  let dataDirs: string[] = [];
  for (const copy of copies) {
    try {
      const { log } = await inspectDataDir(copy, { readsContent: true });
      if (log.damages[0] !== undefined) throw log.damages[0];
      if (log.identity !== undefined) dataDirs.push(copy);
    } catch (error) {
      failures.push(error);
    }
  }
  while (dataDirs.length > 0) {
    const into = await mkdtemp(`${task.path}.part-`);
    try {
      const options = { dataDirs, into, id: 1, clusterId: task.clusterId, despiteMajority: true };
      const plan = await planRecovery(options);
      dataDirs = dataDirs.filter((path) => path !== plan.from.path);
      try {
        await recoverAsPlanned(plan, options);
        await save(into, task);
        return plan.mayBeLost;
      } catch (error) {
        if (!isDamage(error)) throw error;
        failures.push(error);
      }
    } finally {
      await rm(into, { recursive: true, force: true });
    }
  }
  if (failures.length > 0) throw failures[0];
  throw new RaftError("log_lost", "these hosts have no copy of it");
}

async function save(dataDir: string, task: Task): Promise<void> {
  const { named, shard, stateMachine, path, clusterId, warn } = task;
  const options = {
    id: 1,
    voters: [1],
    clusterId,
    stateMachine,
    network: noNetwork,
    clock: new NodeClock(),
    onFunctionError: warn,
  };
  const replica = await openInDirectory(dataDir, options, { shard });
  const label = encodeGroupLabel({ ...named, id: named.first, shard });
  await writeSnapshotFile(path, {
    openDisk: openDataDirectory,
    write: (disk) => backUpTo(replica, disk, { label, timeoutMs }),
  }).finally(() => replica.close());
}
