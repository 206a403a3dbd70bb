import { createHash, randomBytes } from "node:crypto";
import { type LogIndex, type NodeId, RaftError, type Term } from "@quorate/core";
import { checkClusterId } from "./lineage.ts";
import { isEmptyDirectory } from "../disk/new-directory.ts";
import { writeDataDir } from "./seed-data-dir.ts";
import {
  openSnapshotArchive,
  type SnapshotArchive,
  type SnapshotInfo,
} from "./snapshot-archive.ts";
import { ownAddressIn, validateCluster } from "../replica/validate.ts";

/** What to create a data directory from. */
export interface RestoreOptions {
  /** The file of a snapshot, or a data directory, whose newest snapshot is used. */
  readonly snapshot: string;
  /** The directory to create. It must be missing or empty. */
  readonly dataDir: string;
  /** The id of the node that the new directory is for. */
  readonly id: NodeId;
  /** The voters that the new group starts with, as in `StartOptions`; the same for each of its nodes. */
  readonly cluster: Readonly<Record<NodeId, string>> | ReadonlyMap<NodeId, string>;
  /**
   * The name of the new group. It must differ from all earlier names of the group, since nodes that still
   * have one of them would answer.
   *
   * To create another group of several nodes from the same snapshot and `cluster`, you must choose a name.
   *
   * @default the old name with a suffix, which is random for a single voter; for several voters it is
   * derived from the snapshot and `cluster`, so that all nodes get the same name
   */
  readonly clusterId?: string | undefined;
}

/**
 * The options of `restoreSnapshot` for a group that forms itself, which has neither `id` nor
 * `cluster`.
 */
type InstanceRestoreOptions = Omit<RestoreOptions, "id" | "cluster"> & {
  readonly id?: undefined;
  readonly cluster?: undefined;
};

/** A data directory that was created from a snapshot. */
export interface Restored {
  /** The name of the new group: start its nodes with it. */
  readonly clusterId: string;
  /** The index of the entry after which the log continues. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The length of the state, in bytes. */
  readonly contentBytes: number;
}

/**
 * Creates a data directory from a snapshot, for a new group that starts with its state: after a disaster
 * that has permanently taken a majority, or to copy a group. Log indexes continue from there. The state is
 * copied as it is; a store moves its revisions beyond those of the old group when the new one first runs.
 *
 * Do this for every node of the new group, from the same snapshot; or for one node alone, and let others
 * join it. In the end, either the whole directory is there, or nothing.
 *
 * Without `id` and `cluster`, the directory is for one instance of a group that forms itself. The others join
 * it with empty directories, and all need the new `clusterId`.
 *
 * Rejects with `invalid_options` (the directory is not empty, `cluster` does not include the node, or the
 * name is that of the old group), `snapshot_failed` for a snapshot without a state of its own, `corrupt`,
 * `malformed`, `unsupported_version`, `disk_full` or `storage_failed`.
 */
export async function restoreSnapshot(
  options: RestoreOptions | InstanceRestoreOptions,
): Promise<Restored> {
  const { dataDir } = options;
  const { id, addresses } = membersOf(options);
  const isThere = await isEmptyDirectory(dataDir);
  const archive = await openSnapshotArchive(options.snapshot);
  if (archive === undefined) {
    throw new RaftError("snapshot_failed", `there is no snapshot in ${options.snapshot}`);
  }
  try {
    const { info } = archive;
    if (info.isWitness === true || info.external || info.index === 0) throw noState(archive);
    const clusterId = validateClusterId(options.clusterId, archive, addresses);
    const { index, term, contentBytes } = info;
    const snapshotId = digest(info.id, clusterId).subarray(0, info.id.length);
    await writeDataDir(
      { dataDir, isThere, id, clusterId, addresses },
      { index, term, id: snapshotId, restoredIndex: index, content: archive.content() },
    );
    return { clusterId, index, term, contentBytes };
  } finally {
    await archive.close();
  }
}

/** An instance tells the group its address when it starts. */
function membersOf({
  id,
  cluster,
}: Pick<RestoreOptions | InstanceRestoreOptions, "id" | "cluster">): {
  readonly id: NodeId;
  readonly addresses: ReadonlyMap<NodeId, string>;
} {
  if (id === undefined && cluster === undefined) return { id: 1, addresses: new Map([[1, ""]]) };
  if (id === undefined || cluster === undefined) {
    throw new RaftError(
      "invalid_options",
      "give id and cluster, or for a group that forms itself neither",
    );
  }
  const addresses = validateCluster(cluster);
  ownAddressIn(addresses, id);
  return { id, addresses };
}

function validateClusterId(
  given: string | undefined,
  archive: SnapshotArchive,
  addresses: ReadonlyMap<NodeId, string>,
): string {
  const { clusterId: old, id } = archive.info;
  const text = [...addresses].sort(([a], [b]) => a - b).join(" ");
  // A group of one need not agree on a name with other nodes. So its name can be random, and differ from
  // those of earlier groups.
  const mark = addresses.size === 1 ? randomBytes(4) : digest(id, text);
  const clusterId = given ?? `${old}-${mark.toString("hex", 0, 4)}`;
  checkClusterId(clusterId, old, []);
  return clusterId;
}

function digest(bytes: Uint8Array, text: string): Buffer {
  return createHash("sha256").update(bytes).update(text).digest();
}

/** The error for a snapshot that has no state of its own. */
export function noState({ path, info }: Pick<SnapshotArchive, "path" | "info">): RaftError {
  return new RaftError("snapshot_failed", `${path} holds no state: ${whyStateless(info)}`);
}

function whyStateless({ isWitness, external }: SnapshotInfo): string {
  if (isWitness === true) return "it is a witness's. Restore the snapshot of another member";
  return external
    ? "its state machine stores the state itself"
    : "it dates from before the first entry";
}
