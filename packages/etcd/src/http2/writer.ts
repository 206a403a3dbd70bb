import type { Writable } from "node:stream";
import { ConnectionError, Flag, FrameType, headBytes, Reason } from "./protocol.ts";
import type { Frame } from "./reader.ts";

/** While so much has not left, streams keep their data. */
const congestionBytes = 256 * 1024;
/** How many answers to pings and settings may wait for their client. As in nghttp2. */
const ackCountMax = 1000;
/**
 * How long the answer to a ping may wait for that to a request, in milliseconds.
 *
 * Pings are cheap, so unlike in etcd none is refused, as long as the client reads.
 */
const ackDelayMs = 5;

/** Tells the client that no table is used for the headers of answers, whatever size it allows. */
const noTable = Buffer.of(0x20);

/** What a writer needs of its connection. */
export interface WriterDeps {
  /** Whether the answer to a request is likely to begin soon. */
  isAboutToAnswer(): boolean;
  /** Something has left. */
  onWritten(): void;
}

/**
 * Gathers the frames of one iteration of the event loop, and writes them with one call to the system. gRPC's
 * clients ping after each answer, to size their windows, so a lone acknowledgement waits a moment to leave
 * with the next answer.
 */
export class FrameWriter {
  readonly #socket: Writable;
  readonly #deps: WriterDeps;
  #frames: Omit<Frame, "length">[] = [];
  #bytes = 0;
  #hasSentHeaders = false;
  #isTickDue = false;
  #ackTimer: NodeJS.Timeout | undefined;
  /** How many acknowledgements there have been, and how many of them have left. */
  #ackCount = 0;
  #writtenAckCount = 0;

  constructor(socket: Writable, deps: WriterDeps) {
    this.#socket = socket;
    this.#deps = deps;
  }

  /** How much has not left. */
  get backlogBytes(): number {
    return this.#bytes + this.#socket.writableLength;
  }

  get isCongested(): boolean {
    return this.backlogBytes >= congestionBytes;
  }

  add(type: number, flags: number, id: number, content: Buffer): void {
    if (type === FrameType.headers && !this.#hasSentHeaders) {
      this.#hasSentHeaders = true;
      content = Buffer.concat([noTable, content]);
    }
    this.#frames.push({ type, flags, id, content });
    this.#bytes += headBytes + content.length;
    if (!this.#isTickDue) process.nextTick(this.#onTick);
    this.#isTickDue = true;
  }

  /** Answers a ping or settings. Throws a `ConnectionError` if too many such answers have not left. */
  acknowledge(type: number, content: Buffer): void {
    if (this.#ackCount - this.#writtenAckCount >= ackCountMax) {
      throw new ConnectionError(Reason.calm, "too many acknowledgements are not read");
    }
    this.#ackCount += 1;
    this.add(type, Flag.ack, 0, content);
  }

  readonly #onTick = (): void => {
    this.#isTickDue = false;
    const isLoneAck = this.#frames.length === 1 && this.#frames[0]?.type === FrameType.ping;
    if (!isLoneAck || !this.#deps.isAboutToAnswer()) return this.flush();
    this.#ackTimer = setTimeout(this.flush, ackDelayMs).unref();
  };

  readonly flush = (): void => {
    clearTimeout(this.#ackTimer);
    this.#ackTimer = undefined;
    if (this.#bytes === 0) return;
    const bytes = Buffer.allocUnsafe(this.#bytes);
    let at = 0;
    for (const { type, flags, id, content } of this.#frames) {
      bytes.writeUInt32BE(content.length * 256 + type, at);
      bytes[at + 4] = flags;
      bytes.writeUInt32BE(id, at + 5);
      bytes.set(content, at + headBytes);
      at += headBytes + content.length;
    }
    this.#frames = [];
    this.#bytes = 0;
    if (!this.#socket.writable) return;
    const ackCount = this.#ackCount;
    this.#socket.write(bytes, () => {
      this.#writtenAckCount = ackCount;
      this.#deps.onWritten();
    });
  };
}
