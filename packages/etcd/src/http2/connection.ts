// etcd's API has its own HTTP/2, because of the processor time that `@grpc/grpc-js` and `node:http2` take for
// each call. It is only a server, without a table for its own headers. We would change this if `node:http2`
// came close. No benchmark repeats that comparison.
import type { Duplex } from "node:stream";
import type { Meter } from "./channel.ts";
import { FloodGuard } from "./flood-guard.ts";
import { HeaderDecoder, headerBytesMax, type HeaderValues } from "./hpack.ts";
import {
  ConnectionError,
  firstWindowBytes,
  Flag,
  frameBytesMax,
  FrameType,
  int31Max,
  Reason,
  Setting,
  words,
} from "./protocol.ts";
import { type Frame, FrameReader } from "./reader.ts";
import { Stream, type StreamDeps, streamWindowBytes } from "./stream.ts";
import { FrameWriter, type WriterDeps } from "./writer.ts";

/** What a connection is made with. */
export interface ConnectionOptions {
  /** The most streams that are open. A new one also waits while too many closed ones are still busy. */
  readonly streamCountMax: number;
  /** After this silence the client is sent a ping. */
  readonly idleMs: number;
  /** How long the client has for its settings, for the answer to a ping, and to hang up. */
  readonly handshakeMs: number;
  /** Whenever it has read for so long, it yields to the event loop. */
  readonly sliceMs: number;
  readonly meter: Meter;
  onRequest(stream: Stream, headers: HeaderValues): void;
  /** Is told of what a listener has thrown. That ends the connection. */
  onError(error: unknown): void;
}

/** Flow control works stream by stream, so the window of the connection only has to be wide enough. */
const windowBytes = 16 * 1024 * 1024;
/** A client that leaves so much unread is not listened to. Only frames without flow control get this far. */
const backlogBytesMax = 1024 * 1024;

/** The server's side of a connection of HTTP/2. It never pushes, and ignores priorities. */
export class Connection implements StreamDeps, WriterDeps {
  readonly writer: FrameWriter;
  readonly meter: Meter;
  readonly guard: FloodGuard = new FloodGuard();
  readonly waiting: Set<Stream> = new Set();
  sendWindow: number = firstWindowBytes;
  streamSendWindow: number = firstWindowBytes;
  readonly #socket: Duplex;
  readonly #options: ConnectionOptions;
  readonly #reader = new FrameReader();
  readonly #decoder = new HeaderDecoder();
  readonly #streams = new Map<number, Stream>();
  /** How many streams are open or busy. */
  #activeCount = 0;
  #phase: "open" | "leaving" | "over" = "open";
  /** The newest stream of each kind: begun by the client, served, and reset by this side. */
  #lastId = 0;
  #servedId = 0;
  #resetId = 0;
  /** Whether settings have widened the windows of the streams, which have not been told. */
  #hasWidened = false;
  /** What the client has not been given back of its window. */
  #receivedBytes = 0;
  /** A frame that has to wait, or what is left of one whose stream takes it in slices. */
  #remainder: Frame | undefined;
  /** How long it has read since its last rest. */
  #spentMs = 0;
  /** What it waits for before it reads on: the next iteration of the event loop, or the release of a stream. */
  #awaited: "turn" | "release" | undefined;
  #wasHeard = false;
  #timer: NodeJS.Timeout | undefined;

  /** Takes over `socket`. What was read from it already goes to `receive`. */
  constructor(socket: Duplex, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.meter = options.meter;
    this.writer = new FrameWriter(socket, this);
    socket.on("data", (chunk: Buffer) => this.receive(chunk));
    socket.on("close", () => {
      this.#closeStreams();
      clearTimeout(this.#timer);
    });
    const settings = [
      setting(Setting.streamCountMax, options.streamCountMax),
      setting(Setting.windowBytes, streamWindowBytes),
      setting(Setting.headerBytesMax, headerBytesMax),
    ];
    this.writer.add(FrameType.settings, 0, 0, Buffer.concat(settings));
    this.writer.add(FrameType.windowUpdate, 0, 0, words(windowBytes - firstWindowBytes));
    this.#awaitFrame();
  }

  receive(chunk: Buffer): void {
    if (this.#phase === "over") {
      // More than this cannot have been on its way.
      this.#receivedBytes += chunk.length;
      if (this.#receivedBytes > 2 * windowBytes) this.#socket.destroy();
      return;
    }
    this.#reader.add(chunk);
    if (this.#awaited === undefined) this.#read();
  }

  /** Tells the client to begin its streams elsewhere, and hangs up once those that are open have ended. */
  leave(message = ""): void {
    if (this.#phase !== "open") return;
    this.#phase = "leaving";
    // With any other reason, Node.js would end the streams that are open.
    this.#goAway(Reason.none, message);
    if (this.#streams.size === 0) this.#hangUp();
    else if (this.#awaited === "release") this.#rest();
  }

  sendReset(id: number, reason: number): void {
    if (reason !== Reason.none) this.guard.onReset();
    this.#resetId = Math.max(this.#resetId, id);
    this.writer.add(FrameType.reset, 0, id, words(reason));
  }

  onReleased(): void {
    this.#activeCount -= 1;
    if (this.#awaited === "release") this.#rest();
  }

  onClosed({ id }: Stream): void {
    this.#streams.delete(id);
    if (this.#phase === "leaving" && this.#streams.size === 0) this.#hangUp();
  }

  isAboutToAnswer(): boolean {
    return this.#streams.get(this.#servedId)?.isAwaited === true;
  }

  onWritten(): void {
    this.#listen();
    this.#giveTurns();
  }

  #read(): void {
    try {
      const start = performance.now() - this.#spentMs;
      while (this.#phase !== "over") {
        if (this.#spentMs >= this.#options.sliceMs) {
          this.#rest();
          break;
        }
        const frame = this.#remainder ?? this.#reader.next();
        if (frame === undefined) break;
        if (this.#mustWait(frame)) {
          this.#remainder = frame;
          this.#awaited = "release";
          this.#socket.pause();
          break;
        }
        this.#onFrame(this.#sliceOf(frame));
        if (this.guard.hasTooManyResets) this.leave("too many streams are reset");
        this.#spentMs = performance.now() - start;
      }
      // Only now, since a chunk can hold thousands of settings.
      if (this.#hasWidened) for (const stream of this.#streams.values()) stream.onWindow(0);
      this.#hasWidened = false;
      this.#giveTurns();
      this.#spentMs = performance.now() - start;
    } catch (error) {
      if (error instanceof ConnectionError) return this.#fail(error.reason, error.message);
      this.#options.onError(error);
      return this.#fail(Reason.internal, "");
    }
    if (this.writer.backlogBytes > backlogBytesMax) this.#socket.pause();
  }

  /**
   * Whether `frame` begins a stream whose place is taken by one that is closed, but busy. The client cannot
   * know that, so it is not refused.
   */
  #mustWait({ type, id }: Frame): boolean {
    const { streamCountMax } = this.#options;
    if (this.#activeCount < streamCountMax || this.#streams.size >= streamCountMax) return false;
    return type === FrameType.headers && id > this.#lastId && this.#phase === "open";
  }

  /** Stops reading until the next iteration of the event loop. */
  #rest(): void {
    this.#awaited = "turn";
    this.#socket.pause();
    setImmediate(() => {
      this.#awaited = undefined;
      this.#spentMs = 0;
      this.#read();
      this.#listen();
    });
  }

  #listen(): void {
    const mayRead = this.#awaited === undefined && this.writer.backlogBytes <= backlogBytesMax;
    if (mayRead && this.#socket.isPaused()) this.#socket.resume();
  }

  /** As much of `frame` as its stream takes at a time. Keeps the remainder. */
  #sliceOf(frame: Frame): Frame {
    const { type, id, content } = frame;
    const length =
      type === FrameType.data ? this.#streams.get(id)?.listener?.sliceBytes : undefined;
    this.#remainder = undefined;
    if (length === undefined || content.length <= length) return frame;
    this.#remainder = {
      ...frame,
      content: content.subarray(length),
      length: frame.length - length,
    };
    return { type, flags: 0, id, content: content.subarray(0, length), length };
  }

  #onFrame(frame: Frame): void {
    const { type, flags, id, content } = frame;
    this.#wasHeard = true;
    if (type === FrameType.data) return this.#onData(frame);
    if (type === FrameType.headers) return this.#onHeaders(frame);
    const isAck = (flags & Flag.ack) !== 0;
    // A client may ping as often as it likes, if it reads the answers.
    if (type === FrameType.ping && !isAck) return this.writer.acknowledge(type, content);
    this.guard.onOverhead();
    switch (type) {
      case FrameType.reset:
        return this.#streamOf(id)?.onCancel();
      case FrameType.settings:
        return isAck ? undefined : this.#onSettings(content);
      case FrameType.windowUpdate:
        return this.#onWindow(id, content.readUInt32BE() & int31Max);
      case FrameType.pushPromise:
        throw new ConnectionError(Reason.protocol, "a client cannot push");
      default:
      // Priorities, answers to pings, extensions, and GOAWAY, which concerns only streams of servers.
    }
  }

  /** Undefined if it is closed: the client may not have known that. */
  #streamOf(id: number): Stream | undefined {
    if (id <= this.#lastId && id % 2 === 1) return this.#streams.get(id);
    throw new ConnectionError(Reason.protocol, `stream ${id} has not begun`);
  }

  #onData(frame: Frame): void {
    const { id, content, length } = frame;
    if (content.length === 0) this.guard.onOverhead();
    this.#receivedBytes += length;
    if (this.#receivedBytes >= windowBytes / 4) {
      this.writer.add(FrameType.windowUpdate, 0, 0, words(this.#receivedBytes));
      this.#receivedBytes = 0;
    }
    const stream = this.#streamOf(id);
    if (stream === undefined) this.#onLateFrame(id);
    else stream.onData(frame);
  }

  /** More of a request has come, for a closed stream. Unless this side may have reset it, the client knew. */
  #onLateFrame(id: number): void {
    if (id > this.#resetId) this.sendReset(id, Reason.streamClosed);
  }

  #onTrailers(id: number, trailers: HeaderValues | undefined, isEnd: boolean): void {
    this.guard.onOverhead();
    const stream = this.#streamOf(id);
    const isSound =
      trailers !== undefined && Object.keys(trailers).every((name) => name[0] !== ":");
    if (stream !== undefined) return stream.onEnd(isSound && isEnd);
    if (trailers?.[":method"] === undefined) return this.#onLateFrame(id);
    const reason = id === this.#lastId ? Reason.streamClosed : Reason.protocol;
    throw new ConnectionError(reason, `stream ${id} cannot begin again`);
  }

  #onHeaders({ id, flags, content }: Frame): void {
    const headers = this.#decoder.decode(content);
    const isEnd = (flags & Flag.endStream) !== 0;
    if (id <= this.#lastId || id % 2 === 0) return this.#onTrailers(id, headers, isEnd);
    this.#lastId = id;
    this.guard.onUse();
    const stated = headers?.["content-length"];
    const length = stated === undefined ? undefined : Number(stated);
    const isCutShort = isEnd && (length ?? 0) > 0;
    if (!headers?.[":method"] || !headers[":scheme"] || !headers[":path"] || isCutShort) {
      return this.sendReset(id, Reason.protocol);
    }
    if (this.#phase !== "open" || this.#streams.size >= this.#options.streamCountMax) {
      return this.sendReset(id, Reason.refused);
    }
    const stream = new Stream(this, id, length);
    this.#activeCount += 1;
    this.#servedId = id;
    this.#streams.set(id, stream);
    this.#options.onRequest(stream, headers);
    if (isEnd) stream.onEnd(true);
  }

  #onSettings(content: Buffer): void {
    for (let at = 0; at < content.length; at += 6) {
      const [name, value] = [content.readUInt16BE(at), content.readUInt32BE(at + 2)];
      if (name === Setting.windowBytes) {
        if (value > int31Max) throw new ConnectionError(Reason.flowControl, "a window is too wide");
        this.#hasWidened ||= value > this.streamSendWindow;
        this.streamSendWindow = value;
      } else if (
        (name === Setting.enablePush && value > 1) ||
        (name === Setting.frameBytesMax && (value < frameBytesMax || value >= 2 ** 24))
      ) {
        throw new ConnectionError(Reason.protocol, `setting ${name} cannot be ${value}`);
      }
    }
    this.writer.acknowledge(FrameType.settings, content.subarray(0, 0));
  }

  #onWindow(id: number, bytes: number): void {
    if (bytes === 0) throw new ConnectionError(Reason.protocol, "a window grows by nothing");
    if (id !== 0) return this.#streamOf(id)?.onWindow(bytes);
    this.sendWindow += bytes;
    if (this.sendWindow > int31Max) {
      throw new ConnectionError(Reason.flowControl, "a window is too wide");
    }
  }

  /** A stream that cannot send all that it has goes to the end of the line. */
  #giveTurns(): void {
    for (const stream of this.waiting) {
      if (this.sendWindow <= 0 || this.writer.isCongested) return;
      this.waiting.delete(stream);
      stream.takeTurn();
    }
  }

  #goAway(reason: number, message: string): void {
    const content = Buffer.concat([words(this.#servedId, reason), Buffer.from(message)]);
    this.writer.add(FrameType.goAway, 0, 0, content);
  }

  #fail(reason: number, message: string): void {
    this.#goAway(reason, message);
    this.#hangUp();
  }

  #hangUp(): void {
    this.#closeStreams();
    this.writer.flush();
    // Closed with unread bytes, a socket is reset, and the client may lose the last answers.
    this.#socket.end().resume();
    this.#after(this.#options.handshakeMs, () => this.#socket.destroy());
  }

  #closeStreams(): void {
    this.#phase = "over";
    this.#awaited = undefined;
    for (const stream of this.#streams.values()) stream.close();
  }

  /** Closes the connection unless a frame comes in time, and from then on looks for silence. */
  #awaitFrame(): void {
    const { handshakeMs, idleMs } = this.#options;
    const listen = (): void => {
      this.#wasHeard = false;
      this.#after(idleMs, () => {
        if (this.#wasHeard) return listen();
        this.writer.add(FrameType.ping, 0, 0, words(0, 0));
        this.#awaitFrame();
      });
    };
    this.#after(handshakeMs, () => (this.#wasHeard ? listen() : this.#socket.destroy()));
  }

  #after(ms: number, act: () => unknown): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(act, ms).unref();
  }
}

function setting(name: number, value: number): Buffer {
  return words(name, value).subarray(2);
}
