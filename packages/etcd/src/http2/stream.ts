import type { Channel, ChannelListener, Meter } from "./channel.ts";
import type { FloodGuard } from "./flood-guard.ts";
import { encodeHeaders } from "./hpack.ts";
import { Flag, frameBytesMax, FrameType, int31Max, Reason, words } from "./protocol.ts";
import type { Frame } from "./reader.ts";
import type { FrameWriter } from "./writer.ts";

/** How much of a request a client may send ahead. */
export const streamWindowBytes: number = 256 * 1024;
/** With so much of an answer waiting, the stream applies backpressure. */
const queueBytesMax = 64 * 1024;
/** What a part that waits counts besides its bytes. It may be all that keeps its stream in memory. */
const partOverheadBytes = 512;
/** A client that cancels a stream sooner than this, in milliseconds, has hardly waited for the answer. */
const earlyMs = 100;

/** What the streams of a connection share. */
export interface StreamDeps {
  readonly writer: FrameWriter;
  readonly meter: Meter;
  readonly guard: FloodGuard;
  /** The streams that could send if the connection let them, in the order of their turns. */
  readonly waiting: Set<Stream>;
  /** How many bytes all streams of the connection together may send. */
  sendWindow: number;
  /**
   * The window that each stream begins with. A change also applies to the streams that are open.
   */
  readonly streamSendWindow: number;
  /** Tells the client that a stream is over. With any reason but `none`, may throw a `ConnectionError`. */
  sendReset(id: number, reason: number): void;
  onClosed(stream: Stream): void;
  /** A stream is both closed and no longer busy. */
  onReleased(): void;
}

const nothing = Buffer.alloc(0);

/**
 * A request and its answer in HTTP/2, with flow control in both directions.
 *
 * It is reset if the body of its request does not match the header `content-length`.
 */
export class Stream implements Channel {
  readonly id: number;
  listener: ChannelListener | undefined;
  readonly #deps: StreamDeps;
  readonly #begunAt = performance.now();
  /** How much of the request is still to come, if it has a `content-length`. */
  #dueBytes: number | undefined;
  /** What the client has added to its window, less what it has sent. */
  #credit = 0;
  #receiveWindow = streamWindowBytes;
  /** What waits to be sent, oldest first. */
  #queue: Buffer[] = [];
  /** The memory that it takes. */
  #queueBytes = 0;
  /** How much of the oldest part is sent. */
  #sentBytes = 0;
  /** What follows the queue once the answer is complete: trailers, or nothing. */
  #ending: Buffer | undefined;
  #owesDrain = false;
  #isHeld = false;
  #isRequestComplete = false;
  #hasResponded = false;
  #isBusy = false;
  #isClosed = false;

  constructor(deps: StreamDeps, id: number, contentLength: number | undefined) {
    this.#deps = deps;
    this.id = id;
    this.#dueBytes = contentLength;
  }

  /** Whether its request is complete, and its answer has not begun. */
  get isAwaited(): boolean {
    return this.#isRequestComplete && !this.#hasResponded;
  }

  get #sendWindow(): number {
    return this.#deps.streamSendWindow + this.#credit;
  }

  respond(status: number, headers: Readonly<Record<string, string>>): void {
    this.begin(encodeHeaders({ ":status": String(status), ...headers }));
  }

  /**
   * Begins the response as `respond` does, with headers that are already encoded. They must fit one
   * frame.
   */
  begin(headers: Buffer): void {
    if (this.#isClosed) return;
    this.#hasResponded = true;
    this.#deps.writer.add(FrameType.headers, Flag.endHeaders, this.id, headers);
  }

  write(bytes: Buffer): boolean {
    if (this.#isClosed) return false;
    const sent = this.#queueBytes === 0 ? this.#send(bytes, 0) : 0;
    if (sent < bytes.length) {
      this.#queue.push(bytes);
      this.#sentBytes += sent;
      this.#count(bytes.length + partOverheadBytes);
      this.#queueUp();
    }
    this.#owesDrain ||= this.#queueBytes >= queueBytesMax;
    return !this.#owesDrain;
  }

  /** With `trailers`, which are all the headers of an answer that has not begun. */
  end(trailers: Buffer = nothing): void {
    if (this.#isClosed) return;
    this.#ending = trailers;
    if (this.#queueBytes === 0) this.#finish(trailers);
  }

  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.#widen();
  }

  setBusy(isBusy: boolean): void {
    if (this.#isClosed && this.#isBusy && !isBusy) this.#deps.onReleased();
    this.#isBusy = isBusy;
  }

  /** Takes a part of the request. */
  onData({ content, length, flags }: Frame): void {
    if (this.#isRequestComplete) return this.reset(Reason.streamClosed);
    this.#receiveWindow -= length;
    if (this.#receiveWindow < 0) return this.reset(Reason.flowControl);
    const isEnd = (flags & Flag.endStream) !== 0;
    if (this.#dueBytes !== undefined) {
      this.#dueBytes -= content.length;
      if (isEnd ? this.#dueBytes !== 0 : this.#dueBytes < 0) return this.reset(Reason.protocol);
    }
    // The listener may answer at once, and need not tell a client to stop that has.
    this.#isRequestComplete = isEnd;
    if (content.length > 0) this.listener?.onData(content);
    if (this.#isRequestComplete) this.listener?.onEnd();
    else this.#widen();
  }

  /** Headers have come that end the request, or that are malformed. */
  onEnd(isSound: boolean): void {
    if (this.#isRequestComplete) return this.reset(Reason.streamClosed);
    if (!isSound || (this.#dueBytes ?? 0) !== 0) return this.reset(Reason.protocol);
    this.#isRequestComplete = true;
    this.listener?.onEnd();
  }

  /** The client has reset it. */
  onCancel(): void {
    const isEarly = !this.#hasResponded && performance.now() - this.#begunAt < earlyMs;
    if (isEarly) this.#deps.guard.onReset();
    this.close();
  }

  /** The client allows `bytes` more. With 0, its settings have. */
  onWindow(bytes: number): void {
    this.#credit += bytes;
    if (this.#sendWindow > int31Max) this.reset(Reason.flowControl);
    else this.#queueUp();
  }

  /** Sends what is queued, as far as it may. */
  takeTurn(): void {
    let sentCount = 0;
    for (const bytes of this.#queue) {
      this.#sentBytes = this.#send(bytes, this.#sentBytes);
      if (this.#sentBytes < bytes.length) break;
      this.#sentBytes = 0;
      this.#count(-bytes.length - partOverheadBytes);
      sentCount += 1;
    }
    this.#queue.splice(0, sentCount);
    if (this.#queueBytes === 0 && this.#ending !== undefined) return this.#finish(this.#ending);
    this.#queueUp();
    if (!this.#owesDrain || this.#queueBytes >= queueBytesMax) return;
    this.#owesDrain = false;
    this.listener?.onDrain();
  }

  /** Closes the stream, and tells the client why. */
  reset(reason: number): void {
    if (this.#isClosed) return;
    this.#deps.sendReset(this.id, reason);
    this.close();
  }

  /** Closes the stream without a word. */
  close(): void {
    if (this.#isClosed) return;
    const { listener } = this;
    this.#isClosed = true;
    this.listener = undefined;
    if (this.#queueBytes > 0) {
      this.#queue = [];
      this.#count(-this.#queueBytes);
      this.#deps.waiting.delete(this);
    }
    this.#deps.onClosed(this);
    if (!this.#isBusy) this.#deps.onReleased();
    listener?.onClose();
  }

  /** Sends `bytes` from `at` on, as far as both windows and the socket let it. Returns how far it got. */
  #send(bytes: Buffer, at: number): number {
    const deps = this.#deps;
    while (at < bytes.length && !deps.writer.isCongested) {
      const length = Math.min(bytes.length - at, frameBytesMax, this.#sendWindow, deps.sendWindow);
      if (length <= 0) break;
      const part = length === bytes.length ? bytes : bytes.subarray(at, at + length);
      deps.writer.add(FrameType.data, 0, this.id, part);
      deps.guard.onUse();
      this.#credit -= length;
      deps.sendWindow -= length;
      at += length;
    }
    return at;
  }

  #finish(trailers: Buffer): void {
    const { writer, guard } = this.#deps;
    guard.onAnswer();
    if (trailers.length === 0) writer.add(FrameType.data, Flag.endStream, this.id, trailers);
    else writer.add(FrameType.headers, Flag.endHeaders | Flag.endStream, this.id, trailers);
    if (this.#isRequestComplete) this.close();
    else this.reset(Reason.none);
  }

  #queueUp(): void {
    if (this.#queueBytes > 0 && this.#sendWindow > 0) this.#deps.waiting.add(this);
  }

  #count(bytes: number): void {
    this.#queueBytes += bytes;
    this.#deps.meter.add(bytes);
  }

  #widen(): void {
    const used = streamWindowBytes - this.#receiveWindow;
    if (used < streamWindowBytes / 8 || this.#isHeld || this.#isClosed) return;
    this.#receiveWindow = streamWindowBytes;
    this.#deps.writer.add(FrameType.windowUpdate, 0, this.id, words(used));
  }
}
