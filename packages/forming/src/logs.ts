// An instance creates a log when it founds, joins or continues a group. Each log has its origin from the
// start.
import {
  ascending,
  assert,
  confStateOf,
  joiningSnapshot,
  type LogIndex,
  membersOf,
  type NodeId,
  none,
  RaftError,
  type Snapshot,
  snapshotAtStart,
} from "@quorate/core";
import {
  emptyMemberTable,
  foldMembership,
  isOfWitness,
  type Membership,
  newIncarnation,
  newMemberTable,
  type Random,
  restoredMembership,
  writeLog,
} from "@quorate/runtime";
import {
  type Disk,
  type InspectedLog,
  inspectLog,
  openSnapshot,
  type ReadableDisk,
  type SnapshotMetadata,
  type SnapshotReader,
  type WalOptions,
} from "@quorate/wal";
import { decodeMembers, encodeMembers, type MemberTable } from "@quorate/wire";
import { bytesOfHex, continuedOriginId, losslessOriginId, randomHex } from "./rules/origin.ts";
import type { Founding } from "./rules/view.ts";

/** The member to which a log belongs. `origin` is empty if the log was written before logs recorded one. */
export interface LogOwner {
  readonly id: NodeId;
  readonly origin: string;
}

/** Where a log is written, and for which cluster. */
export interface LogPlace {
  readonly disk: Disk;
  readonly random: Random;
  readonly clusterId: string;
  readonly segmentBytes?: number | undefined;
}

/**
 * Writes the log of the founder `id`. The log is marked as restored, so that a store derives its first
 * revision from the wall clock, beyond the revisions of any earlier group.
 */
export function writeFounderLog(place: LogPlace, id: NodeId, founding: Founding): Promise<void> {
  const addresses = new Map(founding.founders.map(({ address }, at) => [at + 1, address]));
  const founders = [...addresses.keys()];
  const confState = { ...confStateOf(founders.slice(0, 3)), learners: founders.slice(3) };
  const origin = { id: bytesOfHex(founding.origin), founders: confState.voters };
  const table = { ...newMemberTable(addresses), origin, restoredIndex: 1 };
  return writeEmptyLog(place, id, snapshotAtStart(confState), table);
}

/** Writes the log of an instance to which the group of `origin` has given `id`. */
export function writeJoinerLog(place: LogPlace, id: NodeId, origin: string): Promise<void> {
  const table = { ...emptyMemberTable, origin: { id: bytesOfHex(origin), founders: [] } };
  return writeEmptyLog(place, id, joiningSnapshot, table);
}

interface Continuation {
  readonly wallMs: number;
  readonly address: string;
  readonly claimed?: string | undefined;
  /** Whether the log is proved to have every acknowledged write. */
  readonly isLossless?: boolean;
}

/**
 * Copies the log on `old` for a new group with one member, founded at the wall-clock time `wallMs`. All
 * entries count as committed. The group has the origin `claimed`, if it has won a claim. Rejects if the old
 * log is damaged.
 */
export async function writeContinuedLog(
  place: LogPlace,
  old: ReadableDisk,
  { wallMs, address, claimed, isLossless = false }: Continuation,
): Promise<LogOwner & { readonly parent: string }> {
  const log = await inspectLog(old, { keepsEntries: true });
  const [damage] = log.damages;
  if (damage !== undefined) throw damage;
  const newest = log.snapshots.find(({ isNewest }) => isNewest);
  assert(newest !== undefined, "a log that was opened has a snapshot to start from");
  const { reader } = await openSnapshot(old, newest.name);
  try {
    const { snapshot } = reader.stored;
    const entries = log.entries.filter(({ index }) => index > snapshot.index);
    const lastIndex = entries.at(-1)?.index ?? snapshot.index;
    const { confState, table } = lastMembershipOf(log);
    const parent = originIn(table);
    const origin =
      claimed ?? (isLossless ? losslessOriginId : continuedOriginId)(place.random, wallMs, parent);
    const formerIds = [...table.removed, ...membersOf(confState), log.identity?.nodeId ?? 1];
    const { id, metadata } = takeOver(place, snapshot, { origin, address, formerIds, lastIndex });
    const hardState = { term: log.hardState.term, vote: none, commitIndex: lastIndex };
    const content = { metadata, content: reader.chunks(), tail: { entries, hardState } };
    await writeLog(place.disk, walOptionsOf(place, id), content);
    return { id, origin, parent };
  } finally {
    await reader.close();
  }
}

/** Writes the log of a new group with one member, which begins with the state that `backup` reads. */
export async function writeRestoredLog(
  place: LogPlace,
  backup: SnapshotReader,
  { origin, address }: Pick<Takeover, "origin" | "address">,
): Promise<LogOwner> {
  const { snapshot, members } = backup.stored;
  const formerIds = [...decodeMembers(members).removed, ...membersOf(snapshot.confState)];
  const lastIndex = snapshot.index;
  const { id, metadata } = takeOver(place, snapshot, { origin, address, formerIds, lastIndex });
  await writeLog(place.disk, walOptionsOf(place, id), { metadata, content: backup.chunks() });
  return { id, origin };
}

/**
 * Reads the owner of a fixed member's log. Rejects if the log is so damaged that its id is unknown, or if it
 * is a witness's.
 */
export async function readLogOwner(disk: ReadableDisk): Promise<LogOwner> {
  const log = await inspectLog(disk, { keepsEntries: true });
  const { identity, damages, snapshots } = log;
  if (identity === undefined) throw damages[0] ?? new RaftError("corrupt", "the log is unreadable");
  if (isOfWitness(log.incarnation)) {
    const reason = `the log of node ${identity.nodeId} is that of a witness, which has no state`;
    throw new RaftError("wrong_identity", `${reason}: give this instance an empty directory`);
  }
  const isWhole = damages.length === 0 && snapshots.length > 0;
  return { id: identity.nodeId, origin: isWhole ? originIn(lastMembershipOf(log).table) : "" };
}

/** The addresses that a log has for its own member and for the other voters, and where it ends. */
export interface LogSummary {
  readonly own: string | undefined;
  readonly voters: readonly string[];
  readonly lastIndex?: LogIndex;
}

/** Summarizes a log. A damaged log tells nothing: it is left to the replica, which may repair it. */
export async function readLogSummary(disk: ReadableDisk): Promise<LogSummary> {
  const log = await inspectLog(disk, { keepsEntries: true });
  if (log.damages.length > 0 || log.snapshots.length === 0) return { own: undefined, voters: [] };
  const { table, confState } = lastMembershipOf(log);
  const known = table.members.filter(({ address }) => address !== "");
  const own = known.find(({ id }) => id === log.identity?.nodeId);
  const voters = known.filter((member) => member !== own && confState.voters.includes(member.id));
  // A crash may have come between storing a snapshot and resetting the log.
  const indexes = log.snapshots.map(({ stored }) => stored.snapshot.index);
  const lastIndex = Math.max(log.last.index, ...indexes);
  return { own: own?.address, voters: voters.map(({ address }) => address), lastIndex };
}

/** How a new group takes over the entries of another, up to `lastIndex`. */
interface Takeover {
  readonly origin: string;
  /** The address of the new group's only member. */
  readonly address: string;
  /** The ids that the other group has used. Its state may mention them, so they are not used again. */
  readonly formerIds: readonly NodeId[];
  readonly lastIndex: LogIndex;
}

/** Returns the id of the new group's only member, and the metadata with which it stores `snapshot`. */
function takeOver(
  { random }: LogPlace,
  snapshot: Snapshot,
  { origin, address, formerIds, lastIndex }: Takeover,
): { readonly id: NodeId; readonly metadata: SnapshotMetadata } {
  const removed = ascending(formerIds);
  const id = (removed.at(-1) ?? none) + 1;
  const metadata = {
    snapshot: { ...snapshot, confState: confStateOf([id]) },
    members: encodeMembers({
      ...newMemberTable([[id, address]]),
      removed,
      origin: { id: bytesOfHex(origin), founders: [id] },
      restoredIndex: lastIndex + 1,
    }),
    id: bytesOfHex(randomHex(random, 16)),
    external: false,
  };
  return { id, metadata };
}

/** Returns the members as of the last entry, whether or not that entry is committed. */
function lastMembershipOf({ snapshots, entries, last }: InspectedLog): Membership {
  const newest = snapshots.find(({ isNewest }) => isNewest);
  assert(newest !== undefined, "the log has a snapshot to start from");
  const { snapshot, members } = newest.stored;
  const start = restoredMembership(snapshot.confState, members);
  return foldMembership(start, snapshot.index, entries, last.index);
}

function originIn({ origin }: MemberTable): string {
  return origin === undefined ? "" : origin.id.toHex();
}

function writeEmptyLog(
  place: LogPlace,
  id: NodeId,
  snapshot: Snapshot,
  table: MemberTable,
): Promise<void> {
  const metadata = {
    snapshot,
    members: encodeMembers(table),
    id: new Uint8Array(16),
    external: false,
  };
  return writeLog(place.disk, walOptionsOf(place, id), { metadata, content: [] });
}

function walOptionsOf({ clusterId, random, segmentBytes }: LogPlace, nodeId: NodeId): WalOptions {
  return {
    identity: { clusterId, nodeId },
    incarnation: newIncarnation(random, []),
    ...(segmentBytes === undefined ? {} : { segmentBytes }),
  };
}
