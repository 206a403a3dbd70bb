// The payload and the result of the call `askWitness`. `packages/wire/FORMAT.md` specifies both.
import { joinChunks, type LogIndex, none } from "@quorate/core";
import { decodeRecord, encodeRecord } from "@quorate/wire";

/** What a leader tells its members when it calls them. */
export interface WitnessQuestion {
  /** The index up to which a witness may drop its log. */
  readonly droppableIndex: LogIndex;
  /** The leader pauses for every change that it appends after this index. Absent up to 0.9.0. */
  readonly pausesAfterIndex: LogIndex | undefined;
}

/** Encodes the payload of the call. */
export function encodeQuestion({ droppableIndex, pausesAfterIndex }: WitnessQuestion): Uint8Array {
  return joinChunks(encodeRecord([droppableIndex, pausesAfterIndex]));
}

/** Throws `malformed`. */
export function decodeQuestion(payload: Uint8Array): WitnessQuestion {
  const [droppableIndex = none, pausesAfterIndex] = decodeRecord(payload, ["number", "number"]);
  return { droppableIndex, pausesAfterIndex };
}

/** Encodes how many more bytes of entries a witness can take. A member with state gives no number. */
export function encodeRoom(bytes: number | undefined): Uint8Array {
  return joinChunks(encodeRecord([bytes]));
}

/** Throws `malformed`. */
export function decodeRoom(result: Uint8Array): number | undefined {
  return decodeRecord(result, ["number"])[0];
}
