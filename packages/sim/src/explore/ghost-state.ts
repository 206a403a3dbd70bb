import {
  at,
  type ConfState,
  describeConfState,
  type Entry,
  type EntryId,
  type LogIndex,
  type NodeId,
  none,
  type ReadId,
  type ReadState,
  type Term,
} from "@quorate/core";
import { lost } from "../checkers/acknowledged-kept.ts";
import { Violation } from "../checking/checker.ts";
import { sameContent } from "../checkers/log-matching.ts";
import { isMajority } from "../checkers/majority.ts";
import type { Fact } from "./fact.ts";
import { holds, type HostState } from "./host-state.ts";

/**
 * What the group must never forget or contradict. It holds only as much of a run's past as later verdicts
 * need, since every difference here doubles the number of states. Immutable.
 */
export interface GhostState {
  /** The leader of each term, starting with term 1; `none` for a term without one. */
  readonly leaders: readonly NodeId[];
  /** The single sequence of committed entries, starting with index 1. */
  readonly committed: readonly Committed[];
  /**
   * Entries that clients were told are committed, but are not. Empty unless a host lies: an acknowledged
   * entry that is committed is covered by `committed`.
   */
  readonly acknowledged: readonly EntryId[];
  /** The reads that have begun and not ended. */
  readonly reads: readonly OpenRead[];
}

/** A read, and the last index that any node knew to be committed when it began. */
interface OpenRead {
  readonly node: NodeId;
  readonly readId: ReadId;
  readonly floor: LogIndex;
}

/** A committed entry: its term, and the term of the node that was the first to consider it committed. */
export interface Committed {
  readonly term: Term;
  readonly by: Term;
}

/** The ghost state of a group that has never run. */
export const emptyGhostState: GhostState = {
  leaders: [],
  committed: [],
  acknowledged: [],
  reads: [],
};

/** A complete description of a ghost state in one line, with `nameOf` applied to every node. */
export function ghostStateText(ghostState: GhostState, nameOf: (id: NodeId) => NodeId): string {
  const leaders = ghostState.leaders.map((id) => (id === none ? none : nameOf(id)));
  const committed = ghostState.committed.map(({ term, by }) => `${term}.${by}`);
  const acknowledged = ghostState.acknowledged.map(({ term, index }) => `${term}/${index}`);
  const reads = ghostState.reads.map(
    ({ node, readId, floor }) => `${nameOf(node)}.${readId}@${floor}`,
  );
  return `${leaders.join()} ${committed.join()} ${acknowledged.join()} ${reads.toSorted().join()}`;
}

/** Whether `fact` is already recorded, and so neither adds to the ghost state nor contradicts it. */
export function isKnown(ghostState: GhostState, node: NodeId, fact: Fact): boolean {
  return fact.kind === "leads" && ghostState.leaders[fact.term - 1] === node;
}

/**
 * Checks what `node` did, and returns the updated ghost state. `hosts` are all hosts after the step. Throws a
 * `Violation` if a fact contradicts `ghostState`.
 */
export function check(
  ghostState: GhostState,
  node: NodeId,
  facts: readonly Fact[],
  hosts: readonly HostState[],
): GhostState {
  let result = ghostState;
  for (const fact of facts) result = checkFact(result, node, fact, hosts);
  return result;
}

function checkFact(
  ghostState: GhostState,
  node: NodeId,
  fact: Fact,
  hosts: readonly HostState[],
): GhostState {
  switch (fact.kind) {
    case "leads":
      return lead(ghostState, node, fact.term);
    case "elected":
      checkComplete(ghostState, node, fact.term, fact.log);
      return lead(ghostState, node, fact.term);
    case "counted":
      checkVotes(node, fact, hosts);
      return ghostState;
    case "appended":
      for (const host of hosts) checkMatch(node, fact.log, host);
      return ghostState;
    case "removed":
      checkRemoved(ghostState, node, fact.term, fact.entries);
      return ghostState;
    case "committed":
      return commit(ghostState, node, fact, hosts);
    case "retired":
      checkRetired(node, fact, hosts);
      return ghostState;
    case "applied":
      for (const { term, index } of fact.entries) agree(ghostState, node, { term, index });
      return ghostState;
    case "acknowledged":
      return acknowledge(ghostState, fact.id);
    case "read-began": {
      const read = { node, readId: fact.readId, floor: ghostState.committed.length };
      return { ...ghostState, reads: [...ghostState.reads, read] };
    }
    case "read-ended":
      return endRead(ghostState, node, fact);
  }
}

/** I11: a read sees all that was committed when it began, and ends at most once. */
function endRead(ghostState: GhostState, node: NodeId, { readId, index }: ReadState): GhostState {
  const read = ghostState.reads.find((each) => each.node === node && each.readId === readId);
  if (read === undefined) {
    throw new Violation("I11", `read ${readId} of node ${node} ends, but does not wait`);
  }
  if (index !== none && index < read.floor) {
    throw new Violation(
      "I11",
      `node ${node} reads at ${index}, but entry ${read.floor} was committed when the read began`,
    );
  }
  return { ...ghostState, reads: ghostState.reads.filter((each) => each !== read) };
}

/** I1, Election Safety. */
function lead(ghostState: GhostState, node: NodeId, term: Term): GhostState {
  const known = ghostState.leaders[term - 1] ?? none;
  if (known === node) return ghostState;
  if (known !== none) {
    throw new Violation("I1", `nodes ${known} and ${node} both lead term ${term}`);
  }
  const leaders = Array.from({ length: Math.max(term, ghostState.leaders.length) }, (_, offset) =>
    offset === term - 1 ? node : (ghostState.leaders[offset] ?? none),
  );
  return { ...ghostState, leaders };
}

/**
 * I1 rests on this: a leader has the votes of a majority, and of both in a joint configuration. A state does
 * not show whom a node voted for before its newest term, so such a node counts as a vote.
 */
function checkVotes(
  node: NodeId,
  { term, confState }: Extract<Fact, { kind: "counted" }>,
  hosts: readonly HostState[],
): void {
  const mayHaveVoted = (id: NodeId): boolean => {
    const promised = hosts[id - 1]?.promised;
    if (promised === undefined) return false;
    return (
      id === node || promised.term > term || (promised.term === term && promised.vote === node)
    );
  };
  if (isMajority(confState, mayHaveVoted)) return;
  throw new Violation(
    "I1",
    `node ${node} leads term ${term} without a majority of ${describeConfState(confState)}`,
  );
}

/** I4, Leader Completeness, and I12: a leader has everything that was committed before its term. */
function checkComplete(
  ghostState: GhostState,
  node: NodeId,
  term: Term,
  log: readonly Entry[],
): void {
  for (const [offset, committed] of ghostState.committed.entries()) {
    if (committed.by < term && log[offset]?.term !== committed.term) {
      throw new Violation(
        "I4",
        `entry ${committed.term}/${offset + 1} was committed in term ${committed.by}, ` +
          `and node ${node} leads term ${term} without it`,
      );
    }
  }
  for (const acknowledged of ghostState.acknowledged) {
    const isKept = log[acknowledged.index - 1]?.term === acknowledged.term;
    if (isKept || acknowledged.term > term) continue;
    throw lost(acknowledged, `node ${node} leads term ${term} without it`);
  }
}

/**
 * I3, Log Matching: two logs are equal up to the last entry that has the same index and term in both. Entries
 * that are no longer in any log cannot contradict anything.
 */
function checkMatch(node: NodeId, log: readonly Entry[], other: HostState): void {
  let shared = Math.min(log.length, other.log.length);
  while (shared > 0 && log[shared - 1]?.term !== other.log[shared - 1]?.term) shared -= 1;
  for (let offset = 0; offset < shared; offset++) {
    const entry = at(log, offset);
    if (sameContent(entry, at(other.log, offset))) continue;
    throw new Violation(
      "I3",
      `nodes ${node} and ${other.raft.id} share entry ${at(log, shared - 1).term}/${shared} ` +
        `and differ at ${entry.index}`,
    );
  }
}

/** I8: a node never removes an entry that was committed in its own term or earlier. */
function checkRemoved(
  ghostState: GhostState,
  node: NodeId,
  term: Term,
  removed: readonly Entry[],
): void {
  for (const entry of removed) {
    const committed = ghostState.committed[entry.index - 1];
    if (committed === undefined || committed.term !== entry.term || committed.by > term) continue;
    throw new Violation(
      "I8",
      `node ${node} removed entry ${entry.term}/${entry.index}: it is committed`,
    );
  }
}

function commit(
  ghostState: GhostState,
  node: NodeId,
  { term, after, log, confState }: Extract<Fact, { kind: "committed" }>,
  hosts: readonly HostState[],
): GhostState {
  const known = ghostState.committed;
  for (const entry of log.slice(after, known.length)) agree(ghostState, node, entry);
  if (log.length <= known.length) return ghostState;
  const fresh = log.slice(known.length);
  checkDurable(node, at(log, log.length - 1), confState, hosts);
  for (const host of hosts) checkLeader(host, term, fresh);
  for (const id of ghostState.acknowledged) {
    const entry = log[id.index - 1];
    if (entry !== undefined && entry.term !== id.term) {
      throw lost(id, `node ${node} commits ${entry.term}/${entry.index}`);
    }
  }
  const committed = [...known, ...fresh.map((entry) => ({ term: entry.term, by: term }))];
  const acknowledged = ghostState.acknowledged.filter(({ index }) => index > committed.length);
  return { ...ghostState, committed, acknowledged };
}

/** I10: when an entry is committed, it is durable on a majority. */
function checkDurable(
  node: NodeId,
  { term, index }: EntryId,
  confState: ConfState,
  hosts: readonly HostState[],
): void {
  const holders = hosts.filter((host) => holds(host, term, index)).map(({ raft }) => raft.id);
  if (isMajority(confState, (id) => holders.includes(id))) return;
  throw new Violation(
    "I10",
    `node ${node} commits ${term}/${index}, which only the disks of [${holders.join(" ")}] hold, ` +
      `of ${describeConfState(confState)}`,
  );
}

/** I15: a removed leader stays until the disks of a majority know that its removal is committed. */
function checkRetired(
  node: NodeId,
  { index, confState }: Extract<Fact, { kind: "retired" }>,
  hosts: readonly HostState[],
): void {
  if (isMajority(confState, (id) => at(hosts, id - 1).disk.hardState.commitIndex >= index)) return;
  throw new Violation(
    "I15",
    `node ${node} leaves before a majority knows of its removal at ${index}`,
  );
}

/** I4 from the other side: the leader of a later term already has what is committed now. */
function checkLeader({ raft, log }: HostState, term: Term, fresh: readonly Entry[]): void {
  if (raft.role !== "leader" || raft.term <= term) return;
  for (const entry of fresh) {
    if (log[entry.index - 1]?.term === entry.term) continue;
    throw new Violation(
      "I4",
      `entry ${entry.term}/${entry.index} is committed in term ${term}, ` +
        `and node ${raft.id} leads term ${raft.term} without it`,
    );
  }
}

/** I5, State Machine Safety: there is one sequence of committed entries. */
function agree(ghostState: GhostState, node: NodeId, { term, index }: EntryId): void {
  const known = ghostState.committed[index - 1];
  if (known?.term === term) return;
  const what = known === undefined ? "nothing" : `${known.term}/${index}`;
  throw new Violation("I5", `node ${node} takes ${term}/${index} for committed, where ${what} is`);
}

function acknowledge(ghostState: GhostState, id: EntryId): GhostState {
  const committed = ghostState.committed[id.index - 1];
  if (committed?.term === id.term) return ghostState;
  if (committed !== undefined) throw lost(id, `${committed.term}/${id.index} is committed`);
  return { ...ghostState, acknowledged: [...ghostState.acknowledged, id] };
}
