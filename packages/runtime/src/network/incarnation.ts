import type { NodeId } from "@quorate/core";
import { crc32c, incarnationBytes } from "@quorate/wire";
import type { Random } from "../api/ports.ts";
import { randomBytes } from "../base/random.ts";

/**
 * An incarnation identifies a log: 16 bytes, drawn when it is created. If the node was one of the first
 * members of its group, they begin with a mark: `foundersTag`, and a checksum of the ids of these members. So
 * a leader can tell a node that joined from one that began with a group of its own, by mistake: its log may
 * look like a part of the leader's, but holds other entries.
 *
 * The log of a witness begins with a tag of its own. So its files, its handshake and the table of members all
 * say that it is one, and none of them can ever say otherwise.
 */
const foundersTag = Uint8Array.of(0x51, 0xf0, 0x0d, 0xed);
const foundingWitnessTag = Uint8Array.of(0x51, 0xf0, 0x0d, 0xee);
const joiningWitnessTag = Uint8Array.of(0x51, 0xf0, 0x0d, 0xef, 0x77, 0x69);
const markBytes = 8;

/**
 * Creates the incarnation that identifies a new log. `founders` are the first voters of the group,
 * or empty for a node that joins.
 */
export function newIncarnation(random: Random, founders: readonly NodeId[]): Uint8Array {
  const bytes = randomBytes(random, incarnationBytes);
  if (founders.length > 0) bytes.set(newMark(founders));
  return bytes;
}

/** Like `newIncarnation`, for the log of a witness. */
export function newWitnessIncarnation(random: Random, founders: readonly NodeId[]): Uint8Array {
  const bytes = newIncarnation(random, founders);
  bytes.set(founders.length > 0 ? foundingWitnessTag : joiningWitnessTag);
  return bytes;
}

/** Whether `incarnation` is known, and is that of a witness. */
export function isOfWitness(incarnation: Uint8Array | undefined): boolean {
  if (incarnation === undefined) return false;
  return hasTag(incarnation, foundingWitnessTag) || hasTag(incarnation, joiningWitnessTag);
}

/** Whether the log `incarnation` is one of a group that `founders` began. */
export function isOfFounders(incarnation: Uint8Array, founders: readonly NodeId[]): boolean {
  return markOf(incarnation) === markOf(newMark(founders));
}

/**
 * Whether the log `incarnation` began with another group than that of `others`. If none of them is left that
 * was there when their group began, nobody can tell, and the answer is no.
 */
export function isForeign(incarnation: Uint8Array, others: readonly Uint8Array[]): boolean {
  const mark = markOf(incarnation);
  const marks = others.map(markOf).filter((each) => each !== undefined);
  return mark !== undefined && marks.length > 0 && !marks.includes(mark);
}

function newMark(founders: readonly NodeId[]): Uint8Array {
  const ids = founders.toSorted((a, b) => a - b).join();
  const checksum = crc32c(Uint8Array.from(ids, (character) => character.charCodeAt(0)));
  const mark = new Uint8Array(markBytes);
  mark.set(foundersTag);
  new DataView(mark.buffer).setUint32(foundersTag.length, checksum);
  return mark;
}

function markOf(incarnation: Uint8Array): string | undefined {
  const isMarked = hasTag(incarnation, foundersTag) || hasTag(incarnation, foundingWitnessTag);
  return isMarked ? incarnation.subarray(foundersTag.length, markBytes).join() : undefined;
}

function hasTag(incarnation: Uint8Array, tag: Uint8Array): boolean {
  return tag.every((byte, offset) => incarnation[offset] === byte);
}
