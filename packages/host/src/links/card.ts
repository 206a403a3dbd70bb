// What a copy tells the copy on another host about itself. See `FORMAT.md`.
import { type NodeId, none, sameBytes } from "@quorate/core";
import type { IdlePoint } from "@quorate/runtime";
import {
  decodeRecord,
  encodeOrigin,
  encodeRecord,
  encodeUtf8,
  errorCodeBytesMax,
  errorMessageBytesMax,
  incarnationBytes,
  malformed,
  type Origin,
  originProblem,
  type ProtoReader,
  readOrigin,
  readText,
  varintBytes,
  writeField,
  writeRaw,
} from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";

/** A copy's handshake with the copy on one other host. Each card replaces the one before it. */
export interface Card {
  readonly node: NodeId;
  /** Differs each time that the copy is opened, for as long as its host's process runs. */
  readonly run: number;
  /**
   * Identifies the copy's end of the connection. The copy takes a new number after it has given up
   * an end.
   */
  readonly end: number;
  readonly incarnation: Uint8Array;
  readonly origin: Origin | undefined;
  /** The copy's peers on the host that receives the card. */
  readonly wanted: readonly NodeId[];
  /** The receiver's `end` that this card answers, or 0. That end is accepted unless there is a `refusal`. */
  readonly seen: number;
  readonly refusal: { readonly code: string; readonly message: string } | undefined;
  /** The leader, term and index of the group while it is idle. Followers do not send it to one another. */
  readonly point: IdlePoint | undefined;
}

/** The card of a group; undefined if it is withdrawn. */
export type CardChange = readonly [group: GroupId, card: Card | undefined];

/** How many peers on one host a card names at most: all but one are earlier copies. */
export const wantedCountMax = 16;

/** One change, as a field of a batch. */
export function encodeCard([group, card]: CardChange): Uint8Array {
  const { refusal, origin, point } = card ?? {};
  const chunks = encodeRecord([
    group,
    card?.node,
    card?.run,
    card?.end,
    card?.incarnation,
    origin && encodeOrigin(origin),
    card?.seen,
    refusal && encodeUtf8(refusal.code, errorCodeBytesMax),
    refusal && encodeUtf8(refusal.message, errorMessageBytesMax),
    point?.leader,
    point?.term,
    point?.index,
  ]);
  const wanted = card?.wanted ?? [];
  let size = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  for (const id of wanted) size += 1 + varintBytes(id);
  const bytes = new Uint8Array(1 + varintBytes(size) + size);
  let offset = writeField(bytes, 0, 0x0a, size);
  for (const chunk of chunks) offset = writeRaw(bytes, offset, chunk);
  for (const id of wanted) offset = writeField(bytes, offset, 0x68, id);
  return bytes;
}

/** The changes in a batch, which they do not alias. Throws `malformed`. */
export function decodeCards(batch: Uint8Array): CardChange[] {
  const changes: CardChange[] = [];
  decodeRecord(batch, [(reader) => changes.push(readCard(reader))]);
  return changes;
}

/**
 * `card`, with the objects of the `earlier` one for the parts that are equal. A card changes whenever its
 * group wakes or comes to rest. Without this, a host would keep each part twice, and leave the parts of every
 * card behind as garbage that has lived too long to be collected soon.
 */
export function sharingWith(earlier: Card | undefined, card: Card): Card {
  if (earlier === undefined) return card;
  const { incarnation, origin, wanted } = earlier;
  const hasSameOrigin =
    origin !== undefined &&
    card.origin !== undefined &&
    sameBytes(origin.id, card.origin.id) &&
    origin.founders.join() === card.origin.founders.join();
  return {
    ...card,
    incarnation: sameBytes(incarnation, card.incarnation) ? incarnation : card.incarnation,
    origin: hasSameOrigin ? origin : card.origin,
    wanted: wanted.join() === card.wanted.join() ? wanted : card.wanted,
  };
}

function readCard(reader: ProtoReader): CardChange {
  const outer = reader.enter();
  const wanted: NodeId[] = [];
  let [group, node, run, end, seen] = [0, none, 0, 0, 0];
  let [leader, term, index] = [none, none, none];
  let incarnation = new Uint8Array(0);
  let origin: Origin | undefined;
  let code: string | undefined;
  let message = "";
  while (reader.more) {
    const tag = reader.tag();
    if (tag === 0x08) group = reader.number();
    else if (tag === 0x10) node = reader.number();
    else if (tag === 0x18) run = reader.number();
    else if (tag === 0x20) end = reader.number();
    else if (tag === 0x2a) incarnation = reader.bytes().slice();
    else if (tag === 0x32) origin = readOrigin(reader);
    else if (tag === 0x38) seen = reader.number();
    else if (tag === 0x42) code = readText(reader, errorCodeBytesMax);
    else if (tag === 0x4a) message = readText(reader, errorMessageBytesMax);
    else if (tag === 0x50) leader = reader.number();
    else if (tag === 0x58) term = reader.number();
    else if (tag === 0x60) index = reader.number();
    else if (tag === 0x68) wanted.push(reader.number());
    else reader.skipUnknown(tag, 13);
  }
  reader.leave(outer);
  if (group === 0) throw malformed("a card names no group");
  if (node === none) return [group, undefined];
  if (end === 0 || incarnation.length !== incarnationBytes || wanted.length > wantedCountMax) {
    throw malformed(`the card of group ${group} lacks its end or its log, or wants too many nodes`);
  }
  const problem = originProblem(origin);
  if (problem !== undefined) throw malformed(problem);
  const refusal = code === undefined ? undefined : { code, message };
  const point = leader === none ? undefined : { leader, term, index };
  return [group, { node, run, end, incarnation, origin, wanted, seen, refusal, point }];
}
