import {
  type Entry,
  fingerprintMessage,
  type HardState,
  initialHardState,
  joiningSnapshot,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  origin,
  type Storage,
  type Term,
} from "@quorate/core";
import type { CreateNode, ModelNode } from "./model-node.ts";

/**
 * One machine of the group: a disk, the node that runs on it, and the writes between them. Immutable: a step
 * of its node creates a new host.
 */
export interface HostState {
  /** Only for reading: a step starts with a copy. */
  readonly raft: ModelNode;
  /** The node's log; the entry with index i is at offset i - 1. */
  readonly log: readonly Entry[];
  readonly disk: Disk;
  /** The writes that a crash may lose, oldest first. The ones that survive are always the first. */
  readonly writes: readonly Write[];
  /** How many of `writes` were reported as done, because they did not require a sync. */
  readonly reportedCount: number;
  /** What the node has promised to others. */
  readonly promised: Promised;
  /** How many inputs the node has received since its host last asked it for a Ready. */
  readonly gatheredCount: number;
  /** How many reads have begun here, in all runs of the node. */
  readonly readCount: number;
}

/** What a disk is certain to keep. */
export interface Disk {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/** What one Ready writes to the disk, all or nothing, and the messages to send once that is done. */
export interface Write {
  /** The number of the Ready. Only its order matters. */
  readonly number: number;
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  readonly mustSync: boolean;
  readonly promises: readonly Message[];
}

/** The newest term in which a node promised something, and its vote in that term, if it gave one. */
export interface Promised {
  readonly term: Term;
  readonly vote: NodeId;
}

/** The host of a node that has never run. */
export function newHost(id: NodeId, voters: readonly NodeId[], create: CreateNode): HostState {
  const disk: Disk = { hardState: initialHardState, entries: [] };
  return {
    raft: create(id, voters, storageOf(id, voters, disk)),
    log: [],
    disk,
    writes: [],
    reportedCount: 0,
    promised: { term: 0, vote: none },
    gatheredCount: 0,
    readCount: 0,
  };
}

/** What node `id` starts from. Unless it is one of the founding `voters`, it joins the group. */
export function storageOf(id: NodeId, voters: readonly NodeId[], disk: Disk): Storage {
  return { ...disk, base: origin, ...(voters.includes(id) ? {} : { snapshot: joiningSnapshot }) };
}

/** The whole log of `raft`. */
export function logOf(raft: ModelNode): readonly Entry[] {
  return raft.lastIndex === 0 ? [] : raft.entries(1, raft.lastIndex);
}

/** `disk` after the first `count` of `writes`. */
export function written(disk: Disk, writes: readonly Write[], count: number): Disk {
  let { hardState, entries } = disk;
  for (const write of writes.slice(0, count)) {
    hardState = write.hardState ?? hardState;
    const first = write.entries[0];
    if (first !== undefined) entries = [...entries.slice(0, first.index - 1), ...write.entries];
  }
  return { hardState, entries };
}

/** Whether a disk is certain to keep the entry of this term and index. */
export function holds({ disk }: HostState, term: Term, index: LogIndex): boolean {
  return disk.entries[index - 1]?.term === term;
}

/**
 * A complete description in one line of everything that can influence the future of a host, with `nameOf`
 * applied to every node. Hosts with equal lines have equal futures. Time matters only as far as steps
 * represent it.
 */
export function hostText(host: HostState, nameOf: (id: NodeId) => NodeId): string {
  const name = (id: NodeId): NodeId => (id === none ? none : nameOf(id));
  const { disk, promised } = host;
  return [
    host.raft.fingerprint({ timeless: true, nameOf }),
    hardText(disk.hardState, name),
    entriesText(disk.entries),
    ...host.writes.map((write) => writeText(write, name)),
    `${host.reportedCount} ${promised.term}.${name(promised.vote)} ${host.gatheredCount}`,
    host.readCount,
  ].join("#");
}

function writeText(write: Write, name: (id: NodeId) => NodeId): string {
  const hard = write.hardState === undefined ? "" : hardText(write.hardState, name);
  // They are sent together, and may be reordered on the way.
  const promises = write.promises.map((message) => fingerprintMessage(message, name)).toSorted();
  const sync = write.mustSync ? "s" : "";
  return `${hard}!${entriesText(write.entries)}!${sync}!${promises.join(";")}`;
}

function hardText({ term, vote, commitIndex }: HardState, name: (id: NodeId) => NodeId): string {
  return `${term}.${name(vote)}.${commitIndex}`;
}

function entriesText(entries: readonly Entry[]): string {
  return entries
    .map(({ term, index, kind, data }) => `${term}/${index}${kind}${data.join(".")}`)
    .join();
}
