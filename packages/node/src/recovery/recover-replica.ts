import { createHash } from "node:crypto";
import {
  assert,
  confStateOf,
  type Entry,
  type LogIndex,
  none,
  RaftError,
  snapshotAtStart,
  type Term,
} from "@quorate/core";
import { type LogContent, newIncarnation, writeLog } from "@quorate/runtime";
import { type Disk, type InspectedLog, inspectLog, openSnapshot } from "@quorate/wal";
import { encodeMembersDelta } from "@quorate/wire";
import { findHolder } from "../disk/directory-lock.ts";
import { type LineageStep, writeLineage } from "./lineage.ts";
import { copyMachineFolder } from "../disk/machine-folder.ts";
import { isEmptyDirectory, makeInPlace } from "../disk/new-directory.ts";
import { openDirectory } from "../disk/disk.ts";
import { NodeRandom } from "../system/random.ts";
import { ReadOnlyDisk } from "../disk/read-only.ts";
import { planRecovery, type RecoverOptions, type RecoveryPlan } from "./plan.ts";

/** A new group that continues from the remains of another. */
export interface Recovered {
  /** The name of the new group: start its nodes with it. */
  readonly clusterId: string;
  /** The index of the last entry of the new log. That entry and all before it are committed. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The plan that was carried out, which says what the recovery means for the data. */
  readonly plan: RecoveryPlan;
}

/**
 * Recovers a group that has permanently lost a majority of its voters, from the disk of one that is left. It
 * creates a data directory for a *new* group, with that node as its only voter, which starts with the same
 * snapshot and the same entries. Entries that were still undecided are committed there, and configuration
 * changes are replaced with entries that do nothing. Other nodes join the new group with empty disks.
 *
 * The new group has another name, so no node of the old group can talk to it. The old directories are only
 * read, and remain unchanged. Look at the answer of `planRecovery` first: it says what becomes of the
 * entries. A store moves its revisions beyond those of the old group when the new one first runs.
 *
 * The folder that the state machine was given is copied too, if the log does not have the whole state. If the
 * state machine keeps its state elsewhere, copy that yourself. It may have applied less than the new log
 * holds. If it has applied more, the node does not start, and rejects with `log_lost`.
 *
 * Needs as much memory as starting the node. In the end, either the whole directory is there, or nothing.
 * Rejects as `planRecovery` does, and with `disk_full`.
 */
export async function recoverReplica(options: RecoverOptions): Promise<Recovered> {
  return recoverAsPlanned(await planRecovery(options), options);
}

/** Does what `recoverReplica` does, with the `plan` that was made from `options`. */
export async function recoverAsPlanned(
  plan: RecoveryPlan,
  options: RecoverOptions,
): Promise<Recovered> {
  const isThere = await isEmptyDirectory(options.into);
  const source = await inspectLog(new ReadOnlyDisk(plan.from.path), { keepsEntries: true });
  const entries = entriesToKeep(source, plan);
  const { index, term } = entries.at(-1) ?? plan.snapshot?.snapshot ?? source.last;
  assert(index === plan.lastIndex, "what is kept ends where it was planned to");
  const hardState = { term: source.hardState.term, vote: none, commitIndex: index };
  const step = stepOf(plan, term, options.reason ?? "");
  await makeInPlace({ dataDir: options.into, isThere }, async (directory) => {
    const disk = await openDirectory(directory);
    await writeLineage(disk, plan.from.path, step);
    if (plan.snapshot?.external === true) await copyMachineFolder(plan.from.path, directory);
    await writeNewLog(disk, plan, { entries, hardState });
    await checkWritten(directory, { index, term });
    await checkUnused(plan);
  });
  return { clusterId: plan.clusterId, index, term, plan };
}

/** The entries after the snapshot. */
function entriesToKeep(source: InspectedLog, { snapshot, lastIndex }: RecoveryPlan): Entry[] {
  const after = snapshot?.snapshot.index ?? 0;
  return source.entries.filter(({ index }) => index > after && index <= lastIndex);
}

function writeNewLog(disk: Disk, plan: RecoveryPlan, tail: LogContent["tail"]): Promise<void> {
  const { clusterId, id, address, snapshot: old } = plan;
  const member = { id, address, incarnation: undefined, priority: 0 };
  const confState = confStateOf([id]);
  const oldId = old?.id ?? new Uint8Array(16);
  const metadata = {
    // Without a snapshot, the log begins at its start, and only the first configuration differs.
    snapshot: old === undefined ? snapshotAtStart(confState) : { ...old.snapshot, confState },
    members: encodeMembersDelta({ set: [member], removed: [], restoredIndex: plan.lastIndex }),
    id: createHash("sha256").update(oldId).update(clusterId).digest().subarray(0, oldId.length),
    external: old?.external ?? false,
  };
  const options = {
    identity: { clusterId, nodeId: id },
    incarnation: newIncarnation(new NodeRandom(), [id]),
  };
  return writeLog(disk, options, {
    metadata,
    content: metadata.external ? [] : contentOf(plan),
    tail,
  });
}

async function* contentOf({ from }: RecoveryPlan): AsyncGenerator<Uint8Array, void> {
  const newest = from.log.snapshots.find(({ isNewest }) => isNewest);
  assert(newest !== undefined, "the snapshot of the plan is the newest one");
  const { reader } = await openSnapshot(new ReadOnlyDisk(from.path), newest.name);
  try {
    yield* reader.chunks();
  } finally {
    await reader.close();
  }
}

/** Reads back what was written before the directory gets its final name. */
async function checkWritten(
  directory: string,
  end: { readonly index: LogIndex; readonly term: Term },
): Promise<void> {
  const { last, hardState, damages } = await inspectLog(new ReadOnlyDisk(directory), {
    readsContent: true,
  });
  const isWhole =
    damages.length === 0 &&
    last.index === end.index &&
    last.term === end.term &&
    hardState.commitIndex === end.index;
  if (isWhole) return;
  throw new RaftError("storage_failed", `${directory} does not contain what was written to it`, {
    cause: damages[0],
  });
}

/** Checks that nobody has started the node since: the copy would lack whatever it did. */
async function checkUnused({ from }: RecoveryPlan): Promise<void> {
  if ((await findHolder(from.path)) === undefined) return;
  throw new RaftError("locked", `${from.path} was put into use in the meantime`);
}

function stepOf(plan: RecoveryPlan, term: Term, reason: string): LineageStep {
  const { from, clusterId, id, lastIndex, certainIndex } = plan;
  return {
    fromClusterId: from.clusterId,
    fromId: from.id,
    fromIncarnation: Buffer.from(from.log.incarnation ?? []).toString("hex"),
    clusterId,
    id,
    term,
    index: lastIndex,
    commitIndex: certainIndex,
    reason,
    at: new Date().toISOString(),
  };
}
