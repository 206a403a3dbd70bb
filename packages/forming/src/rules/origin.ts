import type { Random } from "@quorate/runtime";

// An origin is the unique id of a group. Groups with the same cluster id that were founded separately have
// different origins. When instances found a group, its origin consists of 12 random hexadecimal digits, 12
// digits of wall-clock time, and a mark. A group that continues another has a different mark, and inherits
// the last 4 of the random digits.
// A group that has begun by winning a claim has the mark `claimed`. Earlier versions do not know that mark,
// and take such a group for the oldest of all, so they give way to it too.
// Only 0.4.0 has made origins with the mark `replacing`. Each is dated just before its parent, and its time
// may be negative, in two's complement.
const marks = {
  founded: "51da7ed0",
  continued: "51da7ed1",
  replacing: "51da7ed2",
  claimed: "51da7ed3",
} as const;
const timeDigits = 12;
/** How many replacements in a row can be told from a continuation that was ordered. */
const replacementCountMax = 1000;
const timeRange = 16 ** timeDigits;

/** Returns `count` random bytes in hexadecimal. */
export function randomHex(random: Random, count: number): string {
  return Uint8Array.from({ length: count }, () => random.uint32() & 0xff).toHex();
}

/** Decodes hexadecimal text into bytes. */
export function bytesOfHex(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Returns the origin for a group that is founded at the wall-clock time `wallMs`. */
export function newOriginId(random: Random, wallMs: number): string {
  return randomHex(random, 6) + digitsOf(wallMs) + marks.founded;
}

/**
 * Returns the origin for a group that continues `parent`. It is the younger one even if the clock is
 * behind.
 */
export function continuedOriginId(random: Random, wallMs: number, parent: string): string {
  return childOf(random, wallMs, parent) + marks.continued;
}

/**
 * Returns the origin for a group that continues `parent`, and is proved to have all its acknowledged writes.
 * Its first digits follow from those of `parent`, so that every former member can tell.
 */
export function losslessOriginId(random: Random, wallMs: number, parent: string): string {
  return headAfter(parent) + continuedOriginId(random, wallMs, parent).slice(8);
}

/** Whether `losslessOriginId` has made `later` for `earlier`. */
export function isLosslessAfter(later: string, earlier: string): boolean {
  return (
    later.endsWith(marks.continued) && later.startsWith(headAfter(earlier) + lineageOf(earlier))
  );
}

/** Returns the first 8 digits of `origin`, plus one. */
function headAfter(origin: string): string {
  return ((Number.parseInt(origin.slice(0, 8), 16) + 1) >>> 0).toString(16).padStart(8, "0");
}

/** Returns the origin for a group that takes the claim of `holder`. */
export function claimedOriginId(random: Random, wallMs: number, holder: string): string {
  return childOf(random, wallMs, holder) + marks.claimed;
}

/**
 * Ranks two groups by their origins alone, for `givesWay` and for newcomers. All instances agree on this,
 * whatever their clocks say. A group that has taken a claim over prevails, and without such claims the
 * older one. A group that began with fixed members is older than any that formed itself.
 */
export function prevails(one: string, other: string): boolean {
  if (isClaimed(one) !== isClaimed(other)) return isClaimed(one);
  return isClaimed(one) ? isOlder(other, one) : isOlder(one, other);
}

/** Whether `claimedOriginId` may have made `later` for `earlier`. That is no proof of a takeover. */
export function isClaimedAfter(later: string, earlier: string): boolean {
  return isClaimed(later) && isContinuationOf(later, earlier);
}

/** Whether `later` continues `earlier`, or another group of the same lineage. */
export function isContinuationOf(later: string, earlier: string): boolean {
  if (lineageOf(later) !== lineageOf(earlier)) return false;
  // A replacement is a little older than its parent, which may itself be a much younger continuation.
  const youngerMs = timeOf(later) - timeOf(earlier);
  if (later.endsWith(marks.replacing)) return youngerMs < 0 || youngerMs > replacementCountMax;
  return (later.endsWith(marks.continued) || isClaimed(later)) && isOlder(earlier, later);
}

/** Returns all but the mark of an origin that descends from `parent`. */
function childOf(random: Random, wallMs: number, parent: string): string {
  return randomHex(random, 4) + lineageOf(parent) + digitsOf(Math.max(wallMs, timeOf(parent) + 1));
}

/** Whether the group has begun by taking a claim over. */
export function isClaimed(origin: string): boolean {
  return origin.endsWith(marks.claimed);
}

/** Whether the group `one` began before `other`. */
export function isOlder(one: string, other: string): boolean {
  const aheadMs = timeOf(other) - timeOf(one);
  return aheadMs > 0 || (aheadMs === 0 && one < other);
}

function lineageOf(origin: string): string {
  return origin.slice(8, 12).padEnd(4, "0");
}

function timeOf(origin: string): number {
  if (!Object.values(marks).some((mark) => origin.endsWith(mark))) return 0;
  const time = Number.parseInt(origin.slice(12, 12 + timeDigits), 16);
  return origin.endsWith(marks.replacing) && time >= timeRange / 2 ? time - timeRange : time;
}

function digitsOf(wallMs: number): string {
  const time = Math.min(Math.max(1, Math.floor(wallMs)), timeRange - 1);
  return time.toString(16).padStart(timeDigits, "0");
}
