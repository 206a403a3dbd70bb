// Encodes and decodes cards. A *copy* is the replica of one group on one host. Copies share the connection of
// their hosts, and so have no handshake of their own. Instead, a copy sends a *card* to each host on which it
// has a peer. The card identifies the copy, accepts or refuses the other copy, and says whether the group is
// idle. The receiving host keeps the card until it is replaced or withdrawn. `FORMAT.md` has the bytes.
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
  /**
   * Differs each time that the copy is opened, for as long as its host's process runs. So the receiver can
   * tell a copy that was closed from one that has only ended the connection.
   */
  readonly run: number;
  /** Identifies the copy's end of the connection, like a port of TCP. Each new end has a new number. */
  readonly end: number;
  /** The random id of the copy's log, by which peers notice that a log was lost. */
  readonly incarnation: Uint8Array;
  /** Identifies the founding of the group, so that groups which began apart refuse each other. */
  readonly origin: Origin | undefined;
  /** The ids of the copy's peers on the host that receives the card. */
  readonly wanted: readonly NodeId[];
  /** The receiver's `end` that this card answers, or 0. That end is accepted unless there is a `refusal`. */
  readonly seen: number;
  readonly refusal: { readonly code: string; readonly message: string } | undefined;
  /**
   * The leader, term and last index of the group while it is idle. Copies that announce the same point need
   * no heartbeats. Followers do not send it to one another.
   */
  readonly point: IdlePoint | undefined;
}

/** The card of a group; undefined if it is withdrawn. */
export type CardChange = readonly [group: GroupId, card: Card | undefined];

/**
 * How many peers on one host a card names at most. A host runs one copy of a group at a time, so all but one
 * of them are earlier copies. The limit is part of the format.
 */
export const wantedCountMax = 16;

/** Encodes one change as a field of a batch. */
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
 * Returns `card`, but reuses the objects of the `earlier` card for the fields that are equal. A card changes
 * whenever its group becomes idle or active. Without the reuse, a host would keep each of those objects
 * twice, and every card would leave garbage that has lived too long to be collected soon.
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
