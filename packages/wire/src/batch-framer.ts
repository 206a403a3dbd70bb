import { type AppendEntries, at, type Message, type NodeId } from "@quorate/core";
import { announcementOf, writeBatch } from "./batch.ts";
import { FrameMemory } from "./chunk-writer.ts";
import { frameHeaderBytes, resealFrame, sealFrame } from "./frame.ts";
import { receiverOffset } from "./message.ts";
import type { PieceForm } from "./piece.ts";
import { varintBytes, viewOf, writeRaw, writeVarint } from "./protobuf.ts";
import type { Runs } from "./runs.ts";

/** From this size on, in bytes, a part costs less as a chunk of its own than as a copy. */
const partBytesMin = 16_384;

/** Up to this size, in bytes, it costs less to sum a frame again than to correct its checksum. */
const summedBytesMax = 256;

/** A frame that carries nothing but `append`, and those that were made before it. */
interface Made {
  readonly append: AppendEntries;
  readonly frame: readonly Uint8Array[];
  readonly earlier: Made | undefined;
}

/** All framers share this, since a host has thousands, and each would keep a buffer while it is idle. */
const memory = new FrameMemory();

/**
 * Makes `raft` frames, with the bytes of `encodeFrame("raft", encodeBatch(messages))` in fewer chunks. A
 * leader mostly sends the same append to all followers: it is encoded and summed once, and the frames of the
 * others share its bytes. So the framer keeps appends and their frames, until `forget` is called.
 */
export class BatchFramer {
  readonly #runs: Runs | undefined;
  /** What precedes the messages in each payload. */
  readonly #prefix: Uint8Array;
  #latest: Made | undefined;

  /**
   * Entries that `runs` has are not encoded again. Each frame announces `pieceForm`, if there is one.
   * @internal
   */
  constructor(runs?: Runs, pieceForm?: PieceForm) {
    this.#prefix = Uint8Array.from(pieceForm === undefined ? [] : announcementOf(pieceForm));
    this.#runs = runs;
  }

  /** The frame that carries `messages` in order. Never modify a chunk. Throws like `encodeFrame`. */
  frame(messages: readonly Message[]): readonly Uint8Array[] {
    const append = messages.length === 1 ? messages[0] : undefined;
    if (append?.kind !== "append-entries") return this.#newFrame(messages);
    for (let made = this.#latest; made !== undefined; made = made.earlier) {
      if (isAlike(made.append, append)) {
        return readdressed(made.frame, append.to, this.#prefix.length);
      }
    }
    const frame = this.#newFrame(messages);
    this.#latest = { append, frame, earlier: this.#latest };
    return frame;
  }

  /** Lets go of all frames. Call it once those that may be alike have been made. */
  forget(): void {
    this.#latest = undefined;
  }

  #newFrame(messages: readonly Message[]): Uint8Array[] {
    const prefix = this.#prefix;
    const freeBytes = frameHeaderBytes + prefix.length;
    const chunks = writeBatch(messages, freeBytes, partBytesMin, memory, this.#runs);
    writeRaw(at(chunks, 0), frameHeaderBytes, prefix);
    return sealFrame("raft", chunks);
  }
}

/** Whether two appends differ only in their receivers, whose ids take equally many bytes. */
function isAlike(one: AppendEntries, other: AppendEntries): boolean {
  const { entries } = one;
  const hasSameFields =
    one.prev.index === other.prev.index &&
    one.prev.term === other.prev.term &&
    one.commitIndex === other.commitIndex &&
    one.term === other.term &&
    one.from === other.from &&
    one.isNotice === other.isNotice &&
    entries.length === other.entries.length &&
    varintBytes(one.to) === varintBytes(other.to);
  if (!hasSameFields) return false;
  for (let i = 0; i < entries.length; i++) if (entries[i] !== other.entries[i]) return false;
  return true;
}

/** `frame`, which carries one message, with `to` as the receiver of that. */
function readdressed(frame: readonly Uint8Array[], to: NodeId, prefixBytes: number): Uint8Array[] {
  const first = at(frame, 0);
  // The message follows its tag and its length.
  let lengthEnd = frameHeaderBytes + prefixBytes + 1;
  while ((first[lengthEnd] ?? 0) >= 0x80) lengthEnd++;
  const start = lengthEnd + 1 + receiverOffset;
  const end = start + varintBytes(to);
  const isCopied = first.length < partBytesMin;
  const head = memory.take(isCopied ? first.length : end);
  head.set(isCopied ? first : viewOf(first, 0, end));
  writeVarint(head, start, to);
  if (frame.length === 1 && first.length <= summedBytesMax) return sealFrame("raft", [head]);
  resealFrame(head, first, end);
  return isCopied
    ? frame.with(0, head)
    : frame.toSpliced(0, 1, head, viewOf(first, end, first.length));
}
