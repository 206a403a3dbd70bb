import { isSafe, type NodeId, none } from "@quorate/core";
import {
  type ProtoReader,
  tagOf,
  wireVarint,
  writeField,
  writeRaw,
  varintBytes,
} from "./protobuf.ts";

/** How long the id of an origin is, in bytes. */
export const originIdBytes = 16;

/** How many founders an origin can name. */
export const founderCountMax = 100;

/**
 * Identifies the founding of a group. Two groups may have the same name, the same ids and the same
 * addresses, but never the same origin.
 */
export interface Origin {
  /** The `originIdBytes` random bytes that the group's first leader has drawn. */
  readonly id: Uint8Array;
  /**
   * The voters that the group began with, ascending; empty if nobody knows them any more, or if there were
   * more than `founderCountMax`.
   */
  readonly founders: readonly NodeId[];
}

const tagId = 0x0a;
const tagFounder = tagOf(2, wireVarint);

/** The bytes of `origin`, which must have no problem. */
export function encodeOrigin({ id, founders }: Origin): Uint8Array {
  const size = founders.reduce((sum, founder) => sum + 1 + varintBytes(founder), 2 + id.length);
  const bytes = new Uint8Array(size);
  let offset = writeRaw(bytes, writeField(bytes, 0, tagId, id.length), id);
  for (const founder of founders) offset = writeField(bytes, offset, tagFounder, founder);
  return bytes;
}

/** Reads the next field, an origin, which it does not alias. Throws `malformed`, but checks no rules. */
export function readOrigin(reader: ProtoReader): Origin {
  const outer = reader.enter();
  let id = new Uint8Array(0);
  const founders: NodeId[] = [];
  while (reader.more) {
    const tag = reader.tag();
    if (tag === tagId) id = Uint8Array.from(reader.bytes());
    else if (tag === tagFounder) founders.push(reader.number());
    else reader.skipUnknown(tag, 2);
  }
  reader.leave(outer);
  return { id, founders };
}

/** What is wrong with `origin`, or undefined if it is valid or absent. */
export function originProblem(origin: Origin | undefined): string | undefined {
  if (origin === undefined) return undefined;
  const { id, founders } = origin;
  if (id.length !== originIdBytes) return `an origin has ${originIdBytes} bytes, not ${id.length}`;
  if (founders.length > founderCountMax || !isAscending(founders)) {
    return `the founders of a group must be up to ${founderCountMax} ids, ascending, each once`;
  }
  return undefined;
}

/** Whether `ids` are valid, in ascending order, and each is there once. */
export function isAscending(ids: readonly NodeId[]): boolean {
  return ids.every((id, position) => isSafe(id) && id > (ids[position - 1] ?? none));
}
