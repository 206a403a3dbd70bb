// The payload and the result of the call `askWitness`, which a leader makes to every member of a group with a
// witness. It tells a witness how far to compact its log, and asks how many more bytes it can store. Any other member
// shows by its answer that its release supports witnesses. `packages/wire/FORMAT.md` specifies the bytes.
import { joinChunks, type LogIndex, none } from "@quorate/core";
import { decodeRecord, encodeRecord } from "@quorate/wire";

/** What a leader tells its members when it calls them. */
export interface WitnessQuestion {
  /** The index up to which a witness may drop its log. */
  readonly droppableIndex: LogIndex;
  /**
   * For every change of the voters after this index, the leader pauses commands until enough of the new voters have
   * its whole log. Members remember that in `PausingTerms`. Absent up to 0.9.0.
   */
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

/** Encodes the result: how many more bytes of entries a witness can store. Any other member gives no number. */
export function encodeOfferedBytes(bytes: number | undefined): Uint8Array {
  return joinChunks(encodeRecord([bytes]));
}

/** Throws `malformed`. */
export function decodeOfferedBytes(result: Uint8Array): number | undefined {
  return decodeRecord(result, ["number"])[0];
}
