// The payload and the result of the call `askWitness`. `packages/wire/FORMAT.md` specifies both.
import { joinChunks, type LogIndex, none } from "@quorate/core";
import { decodeRecord, encodeRecord } from "@quorate/wire";

/** Encodes the index up to which a witness may drop its log. */
export function encodeDroppable(index: LogIndex): Uint8Array {
  return joinChunks(encodeRecord([index]));
}

/** Throws `malformed`. */
export function decodeDroppable(payload: Uint8Array): LogIndex {
  return decodeRecord(payload, ["number"])[0] ?? none;
}

/** Encodes how many more bytes of entries a witness can take. A member with state gives no number. */
export function encodeRoom(bytes: number | undefined): Uint8Array {
  return joinChunks(encodeRecord([bytes]));
}

/** Throws `malformed`. */
export function decodeRoom(result: Uint8Array): number | undefined {
  return decodeRecord(result, ["number"])[0];
}
