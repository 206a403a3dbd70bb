import { randomBytes } from "node:crypto";
import { resolve, sep } from "node:path";
import {
  type ConfState,
  type EntryId,
  isOn,
  isUpToDate,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  shownForNumber,
  voteResult,
  votersOf,
} from "@quorate/core";
import { isOfWitness, tellApart } from "@quorate/runtime";
import type { StoredSnapshot } from "@quorate/wal";
import { type InspectedDataDir, inspectDataDir } from "./inspect-data-dir.ts";
import { checkClusterId, newClusterId } from "./lineage.ts";
import { furthest, holds, knownCommitted, lastOf, type LogTrail } from "./log-trail.ts";
import { isEmptyDirectory, refusal } from "../disk/new-directory.ts";
import { parsePeerAddress } from "../network/options.ts";

/** What is left of a group, and how to recover it. */
export interface RecoverOptions {
  /** The data directories of all remaining nodes that are accessible here. None of them is ever changed. */
  readonly dataDirs: readonly string[];
  /** The directory to create. It must be missing or empty, and outside the others. */
  readonly into: string;
  /**
   * Other remaining nodes, whose directories are elsewhere: the result of inspecting each of them there.
   *
   * @default none
   */
  readonly others?: readonly SurvivorElsewhere[] | undefined;
  /**
   * Which of `dataDirs` to continue from.
   *
   * @default the one whose log reaches furthest, among those that hold everything known to be committed
   */
  readonly from?: string | undefined;
  /**
   * The node that the new directory is for. A new group assigns ids afresh.
   *
   * @default the id of the node that `from` belongs to
   */
  readonly id?: NodeId | undefined;
  /**
   * The address at which other nodes will reach the new node. The node can be given another address
   * whenever it is started.
   *
   * @default the address that the old group had for it
   */
  readonly address?: string | undefined;
  /**
   * The name of the new group. It must differ from the names of all groups that it descends from, since
   * their nodes would answer to them.
   *
   * @default the old name, with a suffix that consists of a count of recoveries and a random part
   */
  readonly clusterId?: string | undefined;
  /**
   * The last entry to keep; in a damaged log, at most the last one before the damage.
   *
   * @default the last entry; a damaged log is refused
   */
  readonly upToIndex?: LogIndex | undefined;
  /**
   * Whether to continue even if this discards entries that are available: those of a log that reaches
   * further, or those after `upToIndex` that are known to be committed.
   *
   * @default false
   */
  readonly force?: boolean | undefined;
  /** Why the majority was lost, for anybody who looks at the new directory later. */
  readonly reason?: string | undefined;
  /** Whether the group cannot be started although a majority is left, as when its hosts are lost. @internal */
  readonly despiteMajority?: boolean | undefined;
}

/** A remaining node whose directory is on another machine. */
export interface SurvivorElsewhere {
  readonly id: NodeId;
  /**
   * The trail of the node's log, as `inspectDataDir` returned it on that machine. Must not be
   * empty.
   */
  readonly trail: LogTrail;
  /**
   * Whether the node's log is damaged, so that it cannot start.
   *
   * @default false
   */
  readonly isDamaged?: boolean | undefined;
}

/** A remaining node, with its data directory. */
export interface Survivor extends InspectedDataDir {
  readonly clusterId: string;
  readonly id: NodeId;
  /** The last entry of the node's log or, in a damaged log, the last entry before the damage. */
  readonly last: EntryId;
  /** The index up to which the node knows entries to be committed. */
  readonly commitIndex: LogIndex;
}

/** What `recoverReplica` would do, and what that means. A plain value: nothing has been done yet. */
export interface RecoveryPlan {
  readonly survivors: readonly Survivor[];
  /** The node whose log the new group continues. */
  readonly from: Survivor;
  /** The name of the old group. */
  readonly oldClusterId: string;
  readonly clusterId: string;
  /**
   * The id of the only voter of the new group. `address` is its address, or empty if that is
   * unknown.
   */
  readonly id: NodeId;
  readonly address: string;
  /** The last entry to keep. */
  readonly lastIndex: LogIndex;
  /**
   * The index up to which the kept entries are certain to have been committed. Entries after it are kept
   * although they may never have been acknowledged. Invariant: `certainIndex <= lastIndex` and
   * `certainIndex <= commitIndex`.
   */
  readonly certainIndex: LogIndex;
  /**
   * The index up to which some survivor knows entries to be committed. With `force`, it can exceed
   * `lastIndex`.
   */
  readonly commitIndex: LogIndex;
  /**
   * Whether acknowledged entries may be lost: because the voters that are not here were a majority, and may
   * have continued by themselves; because the log is damaged; or because entries are discarded. Nobody can
   * tell how many entries are missing from all survivors.
   */
  readonly mayBeLost: boolean;
  /** The voters, as far as the survivors know. */
  readonly confState: ConfState;
  /** The voters that are not among the survivors, or whose logs are damaged. */
  readonly lostVoters: readonly NodeId[];
  /** The snapshot that the new group's log begins after; undefined if the log begins at its start. */
  readonly snapshot: StoredSnapshot | undefined;
}

/**
 * Determines what `recoverReplica` would do. Reads all of the directories, and changes nothing.
 *
 * Rejects with:
 *
 * - `locked` if a node is running on one of them;
 * - `corrupt` if the log to continue is damaged, and `upToIndex` does not say how much of it to keep;
 * - `diverged` if its snapshot is of a state that differed from the group's;
 * - `invalid_options` if the survivors are a majority, which needs no recovery, if another log reaches
 *   further, if a directory is a witness's, if `into` is not empty, or if the options are impossible;
 * - `storage_failed`.
 */
export async function planRecovery(options: RecoverOptions): Promise<RecoveryPlan> {
  const { dataDirs, others = [] } = options;
  const force = isOn("force", options.force);
  if (dataDirs.length === 0) throw refusal("dataDirs must name a directory");
  await isEmptyDirectory(options.into);
  checkOutside(options);
  const survivors: Survivor[] = [];
  for (const path of dataDirs) survivors.push(await inspectSurvivor(path));
  checkSurvivors(survivors, others);
  const all = [...survivors, ...others];
  const committed = knownCommitted(all);
  const from =
    options.from === undefined ? furthest(survivors, committed) : named(survivors, options.from);
  const best = furthest(all, committed);
  const isBest = holds(from, committed) && isUpToDate(from.last, lastOf(best));
  if (!isBest && !force) throw isBehind(from, best, committed);
  const { confState } = mostRecent(survivors);
  const lostVoters = lostOf(confState, survivors, others);
  if (options.despiteMajority !== true) checkLost(confState, lostVoters);
  const lastIndex = lastKept(from, options.upToIndex);
  const commitIndex = Math.max(
    committed.index,
    ...survivors.map((survivor) => survivor.commitIndex),
  );
  const certainIndex = Math.min(holds(from, committed) ? commitIndex : from.commitIndex, lastIndex);
  if (certainIndex < commitIndex && !force) {
    throw refusal(
      `entries up to ${commitIndex} are known to be committed, and those after ${certainIndex} would be ` +
        `lost: this needs force`,
    );
  }
  const isWhole = isBest && lastIndex === from.last.index && from.log.damages.length === 0;
  return {
    survivors,
    from,
    oldClusterId: from.clusterId,
    ...newIdentity(from, options),
    lastIndex,
    certainIndex,
    commitIndex,
    mayBeLost: !isWhole || certainIndex < commitIndex || couldCommitAlone(survivors, others),
    confState,
    lostVoters,
    snapshot: snapshotOf(from),
  };
}

/** Inspects one directory. */
async function inspectSurvivor(path: string): Promise<Survivor> {
  const found = await inspectDataDir(path, { readsContent: true });
  const { holder, log } = found;
  if (holder !== undefined) {
    const who = holder.pid === undefined ? "a process" : `process ${holder.pid}`;
    throw new RaftError("locked", `${path} is in use by ${who}: stop it first`);
  }
  if (isOfWitness(log.incarnation)) {
    throw refusal(
      `${path} is the directory of a witness, which has no state to continue from. If the witness and the ` +
        "remaining members are a majority, start them: nothing is lost. Otherwise leave this directory out",
    );
  }
  const [damage] = log.damages;
  if (log.identity === undefined) {
    throw damage ?? refusal(`there is no log in ${path}`);
  }
  const { clusterId, nodeId } = log.identity;
  const { last, hardState } = log;
  return { ...found, clusterId, id: nodeId, last, commitIndex: hardState.commitIndex };
}

/**
 * The snapshot that the new log begins after. One at index 0 has no state, and only lists the first members.
 */
function snapshotOf({ log }: Survivor): StoredSnapshot | undefined {
  const newest = log.snapshots.find(({ isNewest }) => isNewest)?.stored;
  return newest === undefined || newest.snapshot.index === 0 ? undefined : newest;
}

/** Throws `invalid_options` unless the survivors are different nodes of one group that had started. */
function checkSurvivors(
  survivors: readonly Survivor[],
  others: readonly SurvivorElsewhere[],
): void {
  if (survivors.every(({ last }) => last.index === none)) {
    throw refusal("none of the logs has an entry: there is nothing to continue from");
  }
  const [first] = survivors;
  const stranger = survivors.find(({ clusterId }) => clusterId !== first?.clusterId);
  if (first !== undefined && stranger !== undefined) {
    throw refusal(
      `${first.path} belongs to ${first.clusterId}, but ${stranger.path} to ${stranger.clusterId}`,
    );
  }
  const [known, ...more] = survivors.filter(({ origin }) => origin !== undefined);
  const apart = more.find(({ origin }) => origin?.id !== known?.origin?.id);
  if (known !== undefined && apart !== undefined) {
    const [one, other] = tellApart(known.origin, apart.origin);
    throw refusal(
      `${known.path} belongs to a group ${one}, and ${apart.path} to one ${other}: they only have the same ` +
        "name, so recover one of them at a time",
    );
  }
  const ids = [...survivors, ...others].map(({ id }) => id);
  const twice = ids.find((id, at) => ids.indexOf(id) < at);
  if (twice !== undefined) throw refusal(`node ${twice} is given twice`);
}

function named(survivors: readonly Survivor[], path: string): Survivor {
  const found = survivors.find((survivor) => resolve(survivor.path) === resolve(path));
  if (found === undefined) throw refusal(`from must be one of dataDirs: got ${path}`);
  return found;
}

/** Why to continue from the log of `best` and not from that of `from`. */
function isBehind(
  from: Survivor,
  best: Survivor | SurvivorElsewhere,
  committed: EntryId,
): RaftError {
  const why = holds(from, committed)
    ? `has entries up to ${describe(lastOf(best))}, but node ${from.id} only up to ${describe(from.last)}`
    : `has the entry at ${describe(committed)}, which is known to be committed, but node ${from.id} does not`;
  return refusal(`node ${best.id} ${why}: continue from node ${best.id}, or use force`);
}

/**
 * The survivor that knows most entries to be committed: no other knows a later configuration to be in force.
 */
function mostRecent(survivors: readonly Survivor[]): Survivor {
  return survivors.reduce((best, next) => (next.commitIndex > best.commitIndex ? next : best));
}

/** Refuses to recover a group that can still elect a leader. A damaged log may not tell the voters. */
function checkLost(confState: ConfState, lost: readonly NodeId[]): void {
  if (confState.voters.length === 0) return;
  const present = (id: NodeId): boolean => !lost.includes(id);
  if (voteResult(votersOf(confState), present) !== "won") return;
  throw refusal(
    `a majority of voters ${confState.voters.join(", ")} is available, so nothing is lost: start them`,
  );
}

/** The voters that are not here. One with a damaged log cannot start, and counts as lost. */
function lostOf(
  { voters, votersOutgoing }: ConfState,
  survivors: readonly Survivor[],
  others: readonly SurvivorElsewhere[],
): NodeId[] {
  const whole = [
    ...survivors.filter(({ log }) => log.damages.length === 0),
    ...others.filter(({ isDamaged = false }) => !isDamaged),
  ];
  const present = new Set(whole.map(({ id }) => id));
  const all = new Set([...voters, ...votersOutgoing]);
  return [...all].filter((id) => !present.has(id)).sort((a, b) => a - b);
}

/**
 * Whether the lost voters may have committed entries that none of the survivors holds. That is possible if
 * they were a majority, or may have become one by a change that is not known to be committed, or were one
 * until the last change: a leader goes by a change only once it has applied it, and may have committed more
 * entries before that.
 */
function couldCommitAlone(
  survivors: readonly Survivor[],
  others: readonly SurvivorElsewhere[],
): boolean {
  if (survivors.some(({ changeCountAfter }) => changeCountAfter > 0)) return true;
  const { confState, confStateBefore } = mostRecent(survivors);
  return [confState, confStateBefore].some((each) => {
    const lost = lostOf(each, survivors, others);
    return voteResult(votersOf(each), (id) => lost.includes(id)) === "won";
  });
}

/** The last entry of `from` to keep. */
function lastKept(from: Survivor, upToIndex: LogIndex | undefined): LogIndex {
  const { last, log } = from;
  const [damage] = log.damages;
  const isStateless = snapshotOf(from) === undefined && log.base.index > 0;
  if (damage !== undefined && (isStateless || last.index === none)) throw damage;
  // The log of a diverged node is sound; the state that it derived from the log is not.
  const wrong =
    log.damages.find(({ code }) => code === "diverged") ??
    log.snapshots.find(({ isNewest }) => isNewest)?.flaw;
  if (wrong !== undefined && snapshotOf(from) !== undefined) throw wrong;
  if (upToIndex === undefined) {
    if (damage === undefined) return last.index;
    const detail = damage.reason;
    throw new RaftError(
      damage.code,
      `${from.path}: ${detail}; or continue with what precedes the damage, up to index ${last.index}`,
      { cause: damage },
    );
  }
  const first = snapshotOf(from)?.snapshot.index ?? 1;
  if (Number.isSafeInteger(upToIndex) && upToIndex >= first && upToIndex <= last.index) {
    return upToIndex;
  }
  const range = `from ${first} to ${last.index}`;
  throw refusal(
    `the last index to keep must be ${range}, which this log has: got ${shownForNumber(upToIndex)}`,
  );
}

function newIdentity(
  from: Survivor,
  { id = from.id, clusterId, address }: RecoverOptions,
): Pick<RecoveryPlan, "clusterId" | "id" | "address"> {
  if (!Number.isSafeInteger(id) || id < 1) {
    throw refusal(`id must be an integer of at least 1: got ${shownForNumber(id)}`);
  }
  const known = from.members.find((member) => member.id === from.id)?.address ?? "";
  const name = clusterId ?? newClusterId(from.clusterId, randomBytes(4));
  checkClusterId(name, from.clusterId, from.lineage);
  if (address !== undefined) parsePeerAddress(address);
  return { clusterId: name, id, address: address ?? known };
}

/** Refuses to write into directories that must not change. */
function checkOutside({ into, dataDirs }: RecoverOptions): void {
  const target = resolve(into);
  const inside = dataDirs.find((path) => `${target}${sep}`.startsWith(`${resolve(path)}${sep}`));
  if (inside === undefined) return;
  throw refusal(`into must be outside ${inside}, which must not change`);
}

function describe({ term, index }: EntryId): string {
  return `index ${index} of term ${term}`;
}
