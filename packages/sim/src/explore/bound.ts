import { type MemberChange, type NodeId, RaftError } from "@quorate/core";

/**
 * How much of the world an exploration covers. Anything that is not limited here is unlimited: messages are
 * delayed, reordered and lost in every way, and disks complete their writes at any time.
 */
export interface Bound {
  /** The number of nodes in the group: 1 to 4. */
  readonly nodes: number;
  /** Nodes campaign only up to this term. At least 1. */
  readonly terms: number;
  /** How many commands are proposed, in addition to the empty entry of each leader. */
  readonly entries: number;
  /** How many crashes occur, each followed by a restart; `Infinity` for any number. */
  readonly crashes: number;
  /** How many times a message is delivered again; `Infinity` for any number of times, for every message. */
  readonly duplicates: number;
  /**
   * How many times a leader sends heartbeats; `Infinity` for any number. `Infinity` requires any
   * number of duplicates, too, or there would be no end of messages.
   */
  readonly heartbeats: number;
  /** How many linearizable reads begin, at any nodes, which must be of the class `RaftNode`. @internal */
  readonly reads?: number;
  /** Whether a `RaftNode` that leads may send commit notices in place of any of its heartbeats. @internal */
  readonly hasNotices?: boolean;
  /**
   * How many times a node times out, campaigns or forgets its leader; `Infinity` requires any number of
   * duplicates. If this is given, the nodes are of the class `RaftNode` and have its default options, with
   * pre-vote and check-quorum, in place of `modelOptions`. @internal
   */
  readonly timeouts?: number;
  /** How many nodes, from node 1 on, found the group; by default all. The others wait to join. @internal */
  readonly founders?: number;
  /** Whether the search begins when node 1 leads term 1, and all members have applied its log. @internal */
  readonly isLed?: boolean;
  /** The learners that node 1 has added by then. @internal */
  readonly learners?: readonly NodeId[];
  /** The changes of members, in order. A leader may always propose the first that it lacks. @internal */
  readonly changes?: readonly (readonly MemberChange[])[];
}

/** The maximum number of nodes: each additional node multiplies the ways to rename them. */
export const nodesMax = 4;

/** The largest value of a limit. */
const limitMax = 254;

/** Throws `invalid_argument` for a bound that cannot be searched. */
export function validateBound(bound: Bound): void {
  const { nodes, terms, entries, crashes, duplicates, heartbeats, reads = 0 } = bound;
  requireRange("nodes", nodes, 1, nodesMax);
  requireRange("terms", terms, 1, limitMax);
  requireRange("entries", entries, 0, limitMax);
  if (crashes !== Infinity) requireRange("crashes", crashes, 0, limitMax);
  if (duplicates !== Infinity) requireRange("duplicates", duplicates, 0, limitMax);
  if (heartbeats !== Infinity) requireRange("heartbeats", heartbeats, 0, limitMax);
  else if (duplicates !== Infinity) {
    throw new RaftError("invalid_argument", "any number of heartbeats takes any of duplicates");
  }
  requireRange("reads", reads, 0, limitMax);
  if (bound.timeouts !== Infinity) requireRange("timeouts", bound.timeouts ?? 0, 0, limitMax);
  else if (duplicates !== Infinity) {
    throw new RaftError("invalid_argument", "any number of timeouts takes any of duplicates");
  }
}

function requireRange(name: string, value: number, least: number, most: number): void {
  if (Number.isInteger(value) && value >= least && value <= most) return;
  const message = `${name} must be an integer from ${least} to ${most}: got ${value}`;
  throw new RaftError("invalid_argument", message);
}

/**
 * Describes a bound in words, such as `3 nodes, 2 terms, 2 entries, 1 crash, any duplicates, …`.
 */
export function describeBound(bound: Bound): string {
  const { nodes, terms, entries, crashes, duplicates, heartbeats, reads = 0 } = bound;
  return [
    count(nodes, "node", "nodes"),
    count(terms, "term", "terms"),
    count(entries, "entry", "entries"),
    count(crashes, "crash", "crashes"),
    count(duplicates, "duplicate", "duplicates"),
    count(heartbeats, "heartbeat", "heartbeats"),
    ...(bound.hasNotices === true ? ["commit notices"] : []),
    ...(reads > 0 ? [count(reads, "read", "reads")] : []),
    ...(bound.timeouts === undefined ? [] : [count(bound.timeouts, "timeout", "timeouts")]),
    ...(bound.changes === undefined ? [] : [count(bound.changes.length, "change", "changes")]),
    ...(bound.isLed === true ? ["node 1 leading at first"] : []),
  ].join(", ");
}

function count(value: number, one: string, many: string): string {
  if (value === Infinity) return `any ${many}`;
  return `${value} ${value === 1 ? one : many}`;
}
