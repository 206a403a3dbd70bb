import { noBackoff } from "./backoff.ts";
import { completeOptions } from "./complete-options.ts";
import { confStateAfter } from "./conf-codec.ts";
import { type ConfState, confStateOf, emptyConfState } from "./conf-state.ts";
import { type Entry, type EntryId, isUpToDate, origin } from "./entry.ts";
import { RaftError } from "./errors.ts";
import { checkFlag, checkOptionsObject, shownForNumber, shownWithType } from "./given.ts";
import { isSafe, type LogIndex, type NodeId, none, termMax } from "./ids.ts";
import { Log } from "./log.ts";
import type { RaftOptions } from "./options.ts";
import { Outbox } from "./outbox.ts";
import { SeededRandom } from "./random.ts";
import { becomeFollower, resetElectionTimer } from "./roles.ts";
import { joiningSnapshot, type Snapshot, snapshotFlaw } from "./snapshot.ts";
import { configure, type RaftState } from "./state.ts";
import { emptyStorage, type Storage } from "./storage.ts";

/**
 * The state in which node `id` starts: a follower that knows no leader, with its stored term and
 * vote. Throws `invalid_options` for invalid ids, options or storage.
 */
export function newState(id: NodeId, peers: readonly NodeId[], options: RaftOptions): RaftState {
  const startVoters = checkedIds(id, peers);
  if (options === null) checkOptionsObject(options);
  const storage = startOf(options);
  validateStorage(storage);
  const log = Log.withOutline(storage.base, storage.outline, storage.entries);
  const snapshotIndex = storage.snapshot?.index ?? 0;
  const appliedIndex = appliedIndexOf(options) ?? snapshotIndex;
  if (!isSafe(appliedIndex) || appliedIndex < snapshotIndex || appliedIndex > log.lastIndex) {
    throw invalid(
      `appliedIndex must be from ${snapshotIndex}, where the snapshot ends, to ${log.lastIndex}, ` +
        `the end of the log: got ${shownForNumber(appliedIndex)}`,
    );
  }
  const complete = completeOptions(id, options);
  const random = new SeededRandom(complete.seed, id);
  const { hardState } = storage;
  const state: RaftState = {
    id,
    options: complete,
    confState: emptyConfState,
    confIndex: none,
    voters: { incoming: new Set(), outgoing: new Set() },
    peers: [],
    snapshot: storage.snapshot,
    restoring: undefined,
    applyingChanges: [],
    log,
    outbox: new Outbox(),
    random,
    term: hardState.term,
    vote: hardState.vote,
    role: { kind: "follower", leader: none, reads: new Map() },
    doubt: undefined,
    // What was applied was committed, even if the disk does not say so.
    commitIndex: Math.max(hardState.commitIndex, appliedIndex),
    applyingIndex: appliedIndex,
    appliedIndex,
    applyingBytes: 0,
    handedHardState: hardState,
    persistedHardState: hardState,
    stepDownReason: undefined,
    ticks: 0,
    leaderHeardAt: 0,
    electionElapsedTicks: 0,
    electionTimeoutTicks: complete.electionTimeoutTicks,
    backoff: noBackoff,
    heartbeatElapsedTicks: 0,
    // Far apart for every seed, so that a late answer to an earlier run matches no read of this one.
    nextReadId: random.uint32() * 2 ** 20 + 1,
  };
  configureFromLog(state, startVoters);
  if (storage.doubted !== undefined) beginInDoubt(state, storage.doubted);
  resetElectionTimer(state);
  return state;
}

/** Returns `id` and `peers` as one list. It reads `peers` only once, since they may be an iterator. */
function checkedIds(id: NodeId, peers: readonly NodeId[]): readonly NodeId[] {
  if (typeof peers?.[Symbol.iterator] !== "function") {
    throw invalid(
      `peers must be an array of node ids, as in new RaftNode(1, [2, 3], options), ` +
        `or [] for a group of one: got ${shownWithType(peers)}`,
    );
  }
  const ids = [id, ...peers];
  for (const node of ids) {
    if (isSafe(node) && node !== none) continue;
    const got = typeof node === "object" ? shownWithType(node) : shownForNumber(node);
    throw invalid(`a node id must be a safe integer of at least 1: got ${got}`);
  }
  return ids;
}

function appliedIndexOf({ applied = none, appliedIndex }: RaftOptions): LogIndex | undefined {
  if (applied === none) return appliedIndex;
  if (appliedIndex === undefined || appliedIndex === applied) return applied;
  throw invalid("applied is another name for appliedIndex, but the two differ: give only one");
}

/**
 * Leaves the term of a write that may be lost. The node may have voted in that term, and its leader may take
 * the lost entries for replicated here, so it would never send them again.
 */
function beginInDoubt(state: RaftState, last: EntryId): void {
  if (isUpToDate(state.log.last, last)) return;
  state.doubt = { last, otherLogs: new Map() };
  becomeFollower(state, Math.max(state.term, Math.min(last.term + 1, termMax)), none);
}

/** What the node starts from. One that joins has no configuration until it is told. */
function startOf({ storage = emptyStorage, join = false }: RaftOptions): Storage {
  for (const part of ["hardState", "base", "entries"] as const) {
    if (storage?.[part] !== undefined && storage[part] !== null) continue;
    throw invalid(`storage.${part} is missing: pass { ...emptyStorage, hardState, entries }`);
  }
  const isBlank = checkFlag("join", join) && storage.snapshot === undefined;
  return isBlank ? { ...storage, snapshot: joiningSnapshot } : storage;
}

/** Sets the configuration as of `appliedIndex`: the snapshot's, plus the changes applied after it. */
function configureFromLog(state: RaftState, startVoters: readonly NodeId[]): void {
  const { snapshot, log, appliedIndex } = state;
  configure(state, snapshot?.confState ?? confStateOf(startVoters), snapshot?.index ?? none);
  for (let index = state.confIndex + 1; index <= appliedIndex; index++) {
    const entry = log.entryAt(index);
    if (entry.kind === "conf-change") configure(state, follow(state.confState, entry), index);
  }
}

/**
 * The configuration after `entry`. Throws if the change does not fit, because the group began with
 * other voters than the caller named.
 */
function follow(before: ConfState, entry: Entry): ConfState {
  try {
    return confStateAfter(before, entry.data, entry.index);
  } catch (cause) {
    if (!(cause instanceof RaftError)) throw cause;
    const message = `the change at ${entry.index} cannot follow on the configuration: ${cause.message}`;
    throw new RaftError("invalid_options", message, { cause });
  }
}

/** Rejects storage that no correct run can have left behind. */
function validateStorage(storage: Storage): void {
  const { hardState, snapshot, base, outline, entries } = storage;
  const { term, vote, commitIndex } = hardState;
  if (!isSafe(term) || !isSafe(vote) || !isSafe(commitIndex) || term > termMax) {
    throw invalid(
      "the numbers of the hard state must be safe integers of at least 0: " +
        `term, vote and commitIndex are ${[term, vote, commitIndex].map(shownWithType).join(", ")}`,
    );
  }
  if (base.index > (snapshot ?? origin).index) {
    throw invalid(
      `the log starts after entry ${base.index}, but the entries before that are missing`,
    );
  }
  if (!isSafe(base.index) || !isSafe(base.term) || (base.index === 0) !== (base.term === 0)) {
    throw invalid("the base of the log has a term and an index, both 0 or neither");
  }
  let last: EntryId = outline?.at(outline.lastIndex) ?? base;
  for (const entry of entries) {
    if (entry.index !== last.index + 1) {
      throw invalid(`the log has a hole after entry ${last.index}`);
    }
    if (!isSafe(entry.term) || entry.term < last.term || entry.term === none) {
      throw invalid(`the term of entry ${entry.index} is out of order: ${entry.term}`);
    }
    last = entry;
  }
  if (snapshot !== undefined) validateSnapshot(snapshot, idAt(storage, snapshot.index), term);
  if (last.term > term) {
    throw invalid(`the log has reached term ${last.term}, but the hard state only ${term}`);
  }
  if (commitIndex > last.index) {
    throw invalid(`entry ${commitIndex} was committed, but the log ends at ${last.index}`);
  }
}

/** The entry or the base of `storage` that has `index`, if there is one. */
function idAt({ base, outline, entries }: Storage, index: LogIndex): EntryId | undefined {
  if (index === base.index) return base;
  const beforeIndex = outline?.lastIndex ?? base.index;
  if (index > base.index && index <= beforeIndex) return outline?.at(index);
  return entries[index - beforeIndex - 1];
}

/** Checks that the log continues the snapshot: `own`, its entry or base at that index, is the snapshot's. */
function validateSnapshot(snapshot: Snapshot, own: EntryId | undefined, term: number): void {
  const problem = snapshotFlaw(snapshot);
  if (problem !== undefined) throw invalid(`the stored snapshot is impossible: ${problem}`);
  if (snapshot.index > 0 && snapshot.confState.voters.length === 0) {
    throw invalid("the stored snapshot has no voters");
  }
  if (own === undefined || own.term !== snapshot.term) {
    throw invalid(`the log does not hold entry ${snapshot.index}, where the snapshot ends`);
  }
  if (snapshot.term > term) {
    throw invalid(`the snapshot is of term ${snapshot.term}, but the hard state only of ${term}`);
  }
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_options", message);
}
