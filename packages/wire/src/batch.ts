import { at, type Message } from "@quorate/core";
import { ChunkWriter, type FrameMemory, referenceBytesMin } from "./chunk-writer.ts";
import { frameHeaderBytes } from "./frame.ts";
import { type MessagePlan, planMessage, readMessage, writeMessage } from "./message.ts";
import type { PieceForm } from "./piece.ts";
import { prefixedBytes, ProtoReader, withItem } from "./protobuf.ts";
import type { Runs } from "./runs.ts";

/** The only tag of `MessageBatch` that its decoder reads. */
const tagMessages = 0x0a;
const batchFieldMax = 1;

/** The field `takes_pieces`, with which a payload may begin. */
const tagTakesPieces = 0x10;
const announcementBytes = 2;

/** The forms of pieces, by their numbers in that field. Only version 0.8.0 has the form with the number 2. */
const pieceForms: readonly (PieceForm | undefined)[] = [
  undefined,
  "own-frames",
  undefined,
  "calls",
];

/** The bytes with which a payload announces that its sender takes pieces in `form`. */
export function announcementOf(form: PieceForm): readonly number[] {
  return [tagTakesPieces, pieceForms.indexOf(form)];
}

/** The form in which the sender of a `raft` frame with this payload takes pieces, if it takes any. */
export function announcedPieceForm(payload: Uint8Array): PieceForm | undefined {
  return payload[0] === tagTakesPieces ? pieceForms[payload[1] ?? 0] : undefined;
}

/** The number of MsgApp, which follows the first tag of its message. */
const appendType = 3;

/** Returns false if a frame of a `BatchFramer` certainly carries no append. Decodes no message. */
export function mayHaveAppends(frame: readonly Uint8Array[]): boolean {
  if (frame.length !== 1) return true;
  const bytes = at(frame, 0);
  let offset = frameHeaderBytes;
  if (bytes[offset] !== tagMessages) offset += announcementBytes;
  while (offset < bytes.length) {
    // The length of a message without entries takes one byte.
    const length = bytes[offset + 1] ?? 0;
    if (length >= 0x80 || bytes[offset + 3] === appendType) return true;
    offset += 2 + length;
  }
  return false;
}

/**
 * The payload of one `raft` frame that carries `messages` in order, as chunks that belong together.
 *
 * The data of large entries and large commands (see `referenceBytesMin`) are chunks of their own: the very
 * bytes in the log, not copies. Everything else shares one new buffer. Never modify a chunk.
 */
export function encodeBatch(messages: readonly Message[]): Uint8Array[] {
  return writeBatch(messages, 0, referenceBytesMin);
}

/**
 * Like `encodeBatch`, but the first chunk begins with `freeBytes` zeros, and parts are copied unless they
 * have `partBytesMin` bytes. They are copied to `memory`, if there is any. What `runs` has is not encoded.
 */
export function writeBatch(
  messages: readonly Message[],
  freeBytes: number,
  partBytesMin: number,
  memory?: FrameMemory,
  runs?: Runs,
): Uint8Array[] {
  let plans: MessagePlan[] | undefined;
  let copiedBytes = freeBytes;
  for (let i = 0; i < messages.length; i++) {
    const plan = planMessage(at(messages, i), partBytesMin, runs);
    copiedBytes += 1 + prefixedBytes(plan.bytes) - plan.referencedBytes;
    plans = withItem(plans, plan);
  }
  const writer = new ChunkWriter(copiedBytes, partBytesMin, memory);
  writer.leaveFree(freeBytes);
  for (let i = 0; plans !== undefined && i < plans.length; i++) {
    const plan = at(plans, i);
    writer.field(tagMessages, plan.bytes);
    writeMessage(writer, plan);
  }
  return writer.finish();
}

/**
 * The messages in the payload of a `raft` frame, in order. They alias it, as in `decodeMessage`. If
 * any of them cannot be decoded, none is returned: throws `malformed` or `unknown_message`.
 */
export function decodeBatch(payload: Uint8Array): Message[] {
  return readBatch(payload, undefined);
}

/** Like `decodeBatch`, and notes the records of the entries in `runs`. */
export function readBatch(payload: Uint8Array, runs: Runs | undefined): Message[] {
  const reader = new ProtoReader(payload);
  // `announcedPieceForm` reads this field, with which nearly every payload begins.
  reader.expected(tagTakesPieces);
  let messages: Message[] | undefined;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === tagMessages) {
      const outer = reader.enter();
      messages = withItem(messages, readMessage(reader, runs));
      reader.leave(outer);
    } else {
      reader.skipUnknown(tag, batchFieldMax);
    }
  }
  return messages ?? [];
}
