// How the processes divide a tolerance. The keys, parts and kinds are part of the format.
// docs/internals/store.md derives the bound.
import type { ByteString } from "@quorate/store";
import type { LimitCall } from "./rate-limit.ts";

/** The prefix of the keys in which the processes record their shares. */
export const recordPrefix = "_quorate/limits/";
/** The number of parts of a whole tolerance. */
export const wholeParts = 720_720;
/** Into how many units a tolerance may be divided. Each of these numbers divides `wholeParts`. */
const unitCounts = [120, 60, 30, 20, 15, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2];
/** A process takes at most one of so many shares, so that a second and a third need not wait for theirs. */
const shareCountMin = 3;

/**
 * Limits of one kind have similar windows, and tolerate similar numbers of calls. Each kind is divided by
 * itself. The last three digits are the number of its units, each of which is at least one call. The
 * thousands are the binary logarithm of the window's seconds, rounded up.
 */
export type LimitKind = number;

/** The kind of a limit that tolerates at least one call. */
export function kindOf({ excess, windowMs }: Pick<LimitCall, "excess" | "windowMs">): LimitKind {
  const seconds = Math.min(Math.ceil(windowMs / 1000), 2 ** 31);
  return 1000 * (32 - Math.clz32(seconds - 1)) + unitCountOf(excess);
}

/** The key of a record. */
export function recordKey(id: string, kind: LimitKind): ByteString {
  return `${recordPrefix}${id}/${kind}`;
}

/**
 * The kind of the record with `key`. A record of 0.5.0 has none, and is a share of every kind.
 *
 * A process of 0.5.0 adds up all records, whatever their kind, and so takes no more than is free in each.
 * Beside several kinds, it may get nothing, and is then exact.
 */
export function kindInKey(key: ByteString): LimitKind | undefined {
  const digits = /\/(\d+)$/.exec(key.slice(recordPrefix.length))?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** The record of another process. */
export interface OtherShare {
  readonly parts: number;
  /** Whether the record is still being renewed. The bound does not depend on this. */
  readonly isLiving: boolean;
  /** Whether the record was created before this process's own. */
  readonly isOlder: boolean;
}

/** How a tolerance is divided, as one process sees it. */
export interface Division {
  /** How many parts this process should hold now. With those of the others, they are at most the whole. */
  readonly parts: number;
  readonly livingCount: number;
  /** The fraction of the tolerance that processes hold which have ended. */
  readonly deadFraction: number;
}

/**
 * The living processes get equal numbers of the free units, and the oldest get the units that remain.
 *
 * A process counts as living until its record has not changed for six seconds.
 */
export function divide(kind: LimitKind, others: readonly OtherShare[]): Division {
  const unitCount = kind % 1000;
  const unitParts = wholeParts / unitCount;
  const unitsBeside = (shares: readonly OtherShare[]): number => {
    const left = shares.reduce((rest, { parts }) => rest - parts, wholeParts);
    return Math.max(0, Math.floor(left / unitParts));
  };
  const living = others.filter(({ isLiving }) => isLiving);
  const livingCount = living.length + 1;
  const free = unitsBeside(others.filter(({ isLiving }) => !isLiving));
  const rank = living.filter(({ isOlder }) => isOlder).length;
  const even = Math.floor(free / livingCount) + (rank < free % livingCount ? 1 : 0);
  const parts = unitParts * Math.min(even, unitsMaxOf(unitCount), unitsBeside(others));
  return { parts, livingCount, deadFraction: 1 - free / unitCount };
}

/** The least number of calls that a limit must tolerate, so that each living process may allow `cost`. */
export function excessFor(cost: number, livingCount: number, deadFraction: number): number {
  for (const unitCount of [1, ...unitCounts.toReversed()]) {
    const even = Math.floor((unitCount * (1 - deadFraction)) / livingCount);
    const excess = Math.max(
      unitCount,
      Math.ceil((cost * unitCount) / Math.min(even, unitsMaxOf(unitCount))),
    );
    if (unitCountOf(excess) === unitCount) return excess;
  }
  return Infinity;
}

function unitCountOf(excess: number): number {
  return unitCounts.find((count) => count <= excess) ?? 1;
}

function unitsMaxOf(unitCount: number): number {
  return Math.max(1, Math.floor(unitCount / shareCountMin));
}
