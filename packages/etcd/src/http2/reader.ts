import { headerBytesMax } from "./hpack.ts";
import {
  ConnectionError,
  Flag,
  frameBytesMax,
  FrameType,
  headBytes,
  int31Max,
  preface,
  Reason,
} from "./protocol.ts";

/** A well-formed frame. Headers come as one, with all their continuations. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  /** Without padding and priority. */
  readonly content: Buffer;
  /** With them, as flow control counts. */
  readonly length: number;
}

/** The lengths of the frames that have only one. */
const fixedLengths: readonly (number | undefined)[] = Object.assign([], {
  [FrameType.priority]: 5,
  [FrameType.reset]: 4,
  [FrameType.ping]: 8,
  [FrameType.windowUpdate]: 4,
});

/** Cuts what a client sends into frames. */
export class FrameReader {
  readonly #take: (frame: Frame) => void;
  #rest: Buffer | undefined;
  #phase: "preface" | "settings" | "open" = "preface";
  /** Headers whose end has not come yet. */
  #begun: { readonly first: Frame; readonly parts: Buffer[]; bytes: number } | undefined;

  constructor(take: (frame: Frame) => void) {
    this.#take = take;
  }

  /** Passes on each frame that `chunk` completes. Throws a `ConnectionError`. */
  read(chunk: Buffer): void {
    const bytes = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    if (this.#phase === "preface" && bytes.length >= preface.length) {
      if (!bytes.subarray(0, preface.length).equals(preface)) throw wrong("this is not HTTP/2");
      this.#phase = "settings";
      at = preface.length;
    }
    while (this.#phase !== "preface" && bytes.length - at >= headBytes) {
      const length = bytes.readUIntBE(at, 3);
      if (length > frameBytesMax) {
        throw new ConnectionError(Reason.frameSize, "a frame is too large");
      }
      if (at + headBytes + length > bytes.length) break;
      this.#join(frameAt(bytes, at, length));
      at += headBytes + length;
    }
    this.#rest = at === bytes.length ? undefined : bytes.subarray(at);
  }

  #join(frame: Frame): void {
    const { type, flags, id, content } = frame;
    if (this.#phase === "settings" && type !== FrameType.settings) {
      throw wrong("settings come first");
    }
    this.#phase = "open";
    const begun = this.#begun;
    const isLast = (flags & Flag.endHeaders) !== 0;
    if (begun === undefined) {
      if (type === FrameType.continuation) throw wrong("there are no headers to continue");
      if (type !== FrameType.headers || isLast) this.#take(frame);
      else this.#begun = { first: frame, parts: [content], bytes: content.length };
      return;
    }
    if (type !== FrameType.continuation || id !== begun.first.id) {
      throw wrong("headers are cut off");
    }
    // With the head, so that empty frames come to an end too.
    begun.bytes += headBytes + content.length;
    if (begun.bytes > headerBytesMax) {
      throw new ConnectionError(Reason.calm, "the headers are too large");
    }
    begun.parts.push(Buffer.from(content));
    if (!isLast) return;
    this.#begun = undefined;
    this.#take({ ...begun.first, content: Buffer.concat(begun.parts) });
  }
}

function frameAt(bytes: Buffer, at: number, length: number): Frame {
  const [type = 0, flags = 0] = [bytes[at + 3], bytes[at + 4]];
  const id = bytes.readUInt32BE(at + 5) & int31Max;
  let start = at + headBytes;
  let end = start + length;
  if (type <= FrameType.headers) {
    if ((flags & Flag.padded) !== 0) end -= bytes[start++] ?? 0;
    if (type === FrameType.headers && (flags & Flag.priority) !== 0) start += 5;
    if (start > end) throw wrong("a frame is shorter than its padding");
  } else if (!hasRightLength(type, flags, length)) {
    throw new ConnectionError(Reason.frameSize, `a frame of type ${type} has ${length} bytes`);
  }
  const isOfConnection =
    type === FrameType.settings || type === FrameType.ping || type === FrameType.goAway;
  const isOfEither = type === FrameType.windowUpdate || type > FrameType.continuation;
  if (!isOfEither && isOfConnection !== (id === 0)) {
    throw wrong(`a frame of type ${type} is for stream ${id}`);
  }
  return { type, flags, id, content: bytes.subarray(start, end), length };
}

function hasRightLength(type: number, flags: number, length: number): boolean {
  if (type === FrameType.settings) {
    return (flags & Flag.ack) === 0 ? length % 6 === 0 : length === 0;
  }
  return type === FrameType.goAway ? length >= 8 : length === (fixedLengths[type] ?? length);
}

function wrong(message: string): ConnectionError {
  return new ConnectionError(Reason.protocol, message);
}
