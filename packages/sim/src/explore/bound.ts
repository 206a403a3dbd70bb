import { RaftError } from "@quorate/core";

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
}

/** The maximum number of nodes: each additional node multiplies the ways to rename them. */
export const nodesMax = 4;

/** An unlimited budget, where budgets are packed into one number. */
const unlimited = 255;

/** Throws `invalid_argument` for a bound that cannot be searched. */
export function validateBound(bound: Bound): void {
  const { nodes, terms, entries, crashes, duplicates, heartbeats, reads = 0 } = bound;
  requireRange("nodes", nodes, 1, nodesMax);
  requireRange("terms", terms, 1, unlimited - 1);
  requireRange("entries", entries, 0, unlimited - 1);
  if (crashes !== Infinity) requireRange("crashes", crashes, 0, unlimited - 1);
  if (duplicates !== Infinity) requireRange("duplicates", duplicates, 0, unlimited - 1);
  if (heartbeats !== Infinity) requireRange("heartbeats", heartbeats, 0, unlimited - 1);
  else if (duplicates !== Infinity) {
    throw new RaftError("invalid_argument", "any number of heartbeats takes any of duplicates");
  }
  requireRange("reads", reads, 0, unlimited - 1);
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
  ].join(", ");
}

function count(value: number, one: string, many: string): string {
  if (value === Infinity) return `any ${many}`;
  return `${value} ${value === 1 ? one : many}`;
}

/** What remains of a bound: four counts in one number. */
export type Budget = number;

/** The budget of the first state. */
export function wholeBudget({ entries, crashes, duplicates, heartbeats }: Bound): Budget {
  return pack(entries) | (pack(crashes) << 8) | (pack(duplicates) << 16) | (pack(heartbeats) << 24);
}

function pack(value: number): number {
  return value === Infinity ? unlimited : value;
}

/** The position of each count in a budget, as a shift in bits. */
const budgetShifts = { entries: 0, crashes: 8, duplicates: 16, heartbeats: 24 } as const;

/** What a step can consume from the budget. */
export type Cost = keyof typeof budgetShifts;

/** The budget after one more step of `kind`; undefined if nothing remains for it. */
export function spend(budget: Budget, kind: Cost): Budget | undefined {
  const shift = budgetShifts[kind];
  const left = (budget >>> shift) & 255;
  if (left === unlimited) return budget;
  return left === 0 ? undefined : (budget - (1 << shift)) | 0;
}
