import { createHash } from "node:crypto";
import { confStateOf, type LogIndex, type NodeId, shownForNumber, type Term } from "@quorate/core";
import { newIncarnation, writeLog } from "@quorate/runtime";
import { clusterIdFlaw, encodeMembersDelta, type Origin, originIdBytes } from "@quorate/wire";
import { openDirectory } from "../disk/disk.ts";
import { isEmptyDirectory, makeInPlace, refusal } from "../disk/new-directory.ts";
import { ownAddressIn, validateCluster } from "../replica/validate.ts";
import { NodeRandom } from "../system/random.ts";
import { unlessJournaled } from "./sqlite-journals.ts";

/** A node of a new group, and the state that the group begins with. */
export interface SeedOptions {
  /** The directory to create. It must be missing or empty. */
  readonly dataDir: string;
  /** The id of the node that the new directory is for. */
  readonly id: NodeId;
  /** The voters that the group starts with, as in `StartOptions`; the same for each of its nodes. */
  readonly cluster: Readonly<Record<NodeId, string>> | ReadonlyMap<NodeId, string>;
  /** The name of the group, as in `StartOptions`. */
  readonly clusterId: string;
  /**
   * The index of the entry after which the log continues. It must be at least 1, and no lower than
   * any index that the state mentions.
   */
  readonly index: LogIndex;
  /**
   * Yields the state, as the state machine would save it. This method is called twice, and must
   * give the same bytes.
   *
   * For a SQLite database, return the stream of `createReadStream` itself. That stream is refused if a `-wal` file
   * with content or a hot `-journal` lies beside its file, which alone would then not be the whole database.
   */
  content(): AsyncIterable<Uint8Array>;
}

/** Where a data directory is to be, and whose it is. */
interface SeedTarget extends Pick<SeedOptions, "dataDir" | "id" | "clusterId"> {
  readonly isThere: boolean;
  readonly addresses: ReadonlyMap<NodeId, string>;
}

/** The snapshot that a log begins after. */
interface BaseSnapshot {
  readonly index: LogIndex;
  readonly term: Term;
  readonly id: Uint8Array;
  readonly origin?: Origin;
  /** Set if another group may have gone on from the same state. */
  readonly restoredIndex?: LogIndex;
  readonly content: AsyncIterable<Uint8Array>;
}

/**
 * Creates a data directory for a new group that starts with a state from elsewhere. Do this for every node of
 * the group; or for one node alone, and let others join it. In the end, either the whole directory is there,
 * or nothing.
 *
 * The origin of the group is a hash of the state and its voters, so nodes that were given different states
 * refuse each other. Resolves with that origin, in hexadecimal.
 *
 * Rejects with `invalid_options`, `disk_full` or `storage_failed`, or with the error of `content`.
 */
export async function seedDataDir(options: SeedOptions): Promise<string> {
  const { dataDir, id, clusterId, index } = options;
  const addresses = validateCluster(options.cluster);
  ownAddressIn(addresses, id);
  const problem = clusterIdFlaw(clusterId);
  if (problem !== undefined) throw refusal(`clusterId ${problem}: got ${clusterId}`);
  if (!Number.isSafeInteger(index) || index < 1) {
    throw refusal(`index must be an integer of at least 1: got ${shownForNumber(index)}`);
  }
  const isThere = await isEmptyDirectory(dataDir);
  const voters = [...addresses.keys()].sort((a, b) => a - b);
  const hash = createHash("sha256").update(JSON.stringify([clusterId, voters, index]));
  const content = (): AsyncIterable<Uint8Array> => unlessJournaled(() => options.content());
  for await (const chunk of content()) hash.update(chunk);
  const digest = hash.digest();
  const origin = { id: digest.subarray(0, originIdBytes), founders: [] };
  await writeDataDir(
    { dataDir, isThere, id, clusterId, addresses },
    { index, term: 1, id: digest.subarray(originIdBytes), origin, content: content() },
  );
  return origin.id.toString("hex");
}

/** Makes a directory whose log begins after a snapshot: all of it, or nothing. */
export function writeDataDir(place: SeedTarget, beginning: BaseSnapshot): Promise<void> {
  const { index, term, id, origin, restoredIndex, content } = beginning;
  const confState = confStateOf(place.addresses.keys());
  const set = Array.from(place.addresses, ([member, address]) => {
    return { id: member, address, incarnation: undefined, priority: 0 };
  }).sort((a, b) => a.id - b.id);
  const members = encodeMembersDelta({ set, removed: [], origin, restoredIndex });
  const metadata = { snapshot: { index, term, confState }, members, id, external: false };
  const identity = { clusterId: place.clusterId, nodeId: place.id };
  return makeInPlace(place, async (directory) => {
    const disk = await openDirectory(directory);
    const incarnation = newIncarnation(new NodeRandom(), confState.voters);
    await writeLog(disk, { identity, incarnation }, { metadata, content });
  });
}
