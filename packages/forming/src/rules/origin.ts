import { hexOf } from "@quorate/core";
import type { Random } from "@quorate/runtime";

// The id of an origin that instances found has 12 random digits, 12 of the time of day, and a mark. One that
// continues another has its own mark, and inherits the last 4 of the random digits.
const marks = { founded: "51da7ed0", continued: "51da7ed1" } as const;
const timeDigits = 12;

/** `count` random bytes, in hexadecimal. */
export function randomHex(random: Random, count: number): string {
  return hexOf(Uint8Array.from({ length: count }, () => random.uint32() & 0xff));
}

/** The bytes that `hex` stands for. */
export function bytesOfHex(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** The id of an origin that is founded at the time of day `wallMs`. */
export function newOriginId(random: Random, wallMs: number): string {
  return randomHex(random, 6) + digitsOf(wallMs) + marks.founded;
}

/** The id of an origin that continues `parent`, and is younger than that even if the clock is behind. */
export function continuedOriginId(random: Random, wallMs: number, parent: string): string {
  const time = Math.max(wallMs, Number.parseInt(timeOf(parent), 16) + 1);
  return randomHex(random, 4) + lineageOf(parent) + digitsOf(time) + marks.continued;
}

/**
 * Whether origin `one` was founded before `other`. All instances agree on this, whatever their clocks say. A
 * group that began with fixed members is older than any that formed itself.
 */
export function isOlder(one: string, other: string): boolean {
  return timeOf(one) + one < timeOf(other) + other;
}

/** Whether `later` has continued `earlier`, or a group from which that comes, or one that comes from it. */
export function isContinuationOf(later: string, earlier: string): boolean {
  const isRelated = later.endsWith(marks.continued) && lineageOf(later) === lineageOf(earlier);
  return isRelated && isOlder(earlier, later);
}

function lineageOf(origin: string): string {
  return origin.slice(8, 12).padEnd(4, "0");
}

function timeOf(origin: string): string {
  const isDated = Object.values(marks).some((mark) => origin.endsWith(mark));
  return isDated ? origin.slice(12, 12 + timeDigits) : "0".repeat(timeDigits);
}

function digitsOf(wallMs: number): string {
  const time = Math.min(Math.max(1, Math.floor(wallMs)), 16 ** timeDigits - 1);
  return time.toString(16).padStart(timeDigits, "0");
}
