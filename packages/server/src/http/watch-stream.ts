import type { ServerResponse } from "node:http";
import type { ApiError } from "@quorate/client";
import {
  apiErrorOf,
  batchEvents,
  progressEvent,
  watchEndEvent,
  type WatchPosition,
} from "@quorate/client/internal";
import type { RawWatch, Revision, TimeSlicer, WatchBatch } from "@quorate/store";
import type { Backlog } from "./backlog.ts";
import { endStream, isOpen, sendEvents } from "./event-stream.ts";

/** How much text is written at once. */
const chunkLength = 64 * 1024;

/** About how many characters of events are made and written in a microsecond, and what a write costs besides. */
const effort = { lengthPerUs: 200, writeUs: 20 };

/** What all streams of a server share: the event loop, and the memory for events that wait. */
export interface StreamShares {
  readonly slicer: TimeSlicer;
  readonly backlog: Backlog;
}

/** A watch that has begun. */
export interface BegunWatch {
  readonly watch: RawWatch;
  /** The position up to which the client already has all changes. */
  readonly start: WatchPosition;
  /** Throws once the store's access rules no longer allow the watch. */
  readonly check: () => void;
}

/** A watch in its stream. */
interface Source extends BegunWatch {
  /** What its events say about its place in the request; undefined if it has the stream to itself. */
  readonly place: number | undefined;
  /** All changes up to this revision are written. */
  revision: Revision;
  isCurrent: boolean;
  /** Whether all that the watch has returned is written: only then may its own revision be told. */
  isWaiting: boolean;
}

/**
 * Sends the changes of watches as server-sent events, no faster than the client reads them. Watches take
 * turns, and each is asked for more only when its last batch is written.
 */
export class WatchStream {
  readonly #response: ServerResponse;
  readonly #isShared: boolean;
  readonly #sources = new Set<Source>();
  /** What waits to be written, in the order of turns. */
  readonly #pending = new Set<Iterator<string, undefined>>();
  #heartbeat: Iterator<string, undefined> | undefined;
  #wake: (() => void) | undefined;
  #defect: ApiError | undefined;

  /** If it `isShared`, events name their watch, and one may be refused or end while the others go on. */
  constructor(
    response: ServerResponse,
    watches: readonly (BegunWatch | ApiError)[],
    isShared: boolean,
  ) {
    this.#response = response;
    this.#isShared = isShared;
    for (const [at, begun] of watches.entries()) {
      if (!("watch" in begun)) {
        this.#add([watchEndEvent(begun, at)].values());
        continue;
      }
      const { revision } = begun.start;
      const place = isShared ? at : undefined;
      const source = { ...begun, place, revision, isCurrent: false, isWaiting: false };
      this.#sources.add(source);
      this.#add(this.#firstEvents(source));
    }
    if (response.destroyed) this.#close();
    else response.once("close", () => this.#close());
  }

  /** Sends until the watches or the connection end. Rejects only because of a bug. */
  async run(heartbeatMs: number, { slicer, backlog }: StreamShares): Promise<void> {
    const response = this.#response;
    const timer = setInterval(() => this.#beat(), heartbeatMs).unref();
    try {
      for (let text = "retry: 1000\n"; isOpen(response); text = "") {
        if (slicer.spend(0)) await slicer.rest();
        text += this.#nextChunk();
        slicer.add(effort.writeUs + text.length / effort.lengthPerUs);
        if (text.length >= chunkLength) await this.#sendLarge(Buffer.from(text), backlog);
        else if (text !== "") await sendEvents(response, text);
        else if (this.#sources.size === 0) response.end();
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } finally {
      clearInterval(timer);
    }
    if (this.#defect !== undefined) throw this.#defect;
  }

  /** Ends the watches that the rules of the store no longer allow. */
  review(): void {
    for (const source of this.#sources) {
      try {
        source.check();
      } catch (error) {
        this.#fail(source, error);
      }
    }
  }

  async #sendLarge(chunk: Uint8Array, backlog: Backlog): Promise<void> {
    const reader = { events: this.#response, movedAtMs: performance.now() };
    backlog.add(reader, chunk);
    await sendEvents(this.#response, chunk);
    backlog.shift(reader);
  }

  #add(events: Iterator<string, undefined>): void {
    this.#pending.add(events);
    this.#wake?.();
  }

  #nextChunk(): string {
    let text = "";
    for (const events of this.#pending) {
      this.#pending.delete(events);
      for (let next = events.next(); next.done !== true; next = events.next()) {
        text += next.value;
        if (text.length < chunkLength) continue;
        this.#pending.add(events);
        return text;
      }
    }
    return text;
  }

  *#firstEvents(source: Source): Generator<string, undefined> {
    if (!this.#sources.has(source)) return;
    yield progressEvent(source.revision, false, source.start, source.place);
    this.#pull(source);
  }

  *#eventsOf(source: Source, batch: WatchBatch): Generator<string, undefined> {
    for (const event of batchEvents(batch, source.start, source.place)) {
      if (!this.#sources.has(source)) return;
      yield event;
    }
    source.revision = batch.revision;
    source.isCurrent = batch.isCurrent;
    this.#pull(source);
  }

  #pull(source: Source): void {
    source.isWaiting = true;
    source.watch.next().then(
      (batch) => {
        source.isWaiting = false;
        if (batch === undefined) this.#remove(source);
        else this.#add(this.#eventsOf(source, batch));
      },
      (error: unknown) => this.#fail(source, error),
    );
  }

  /** One event tells how far all watches have come, so that idle ones cost nothing on the wire. */
  #beat(): void {
    let revision = Infinity;
    for (const source of this.#sources) {
      if (source.isWaiting) source.revision = source.watch.revision;
      revision = Math.min(revision, source.revision);
    }
    const [first] = this.#sources;
    // Inside a revision, its id would take a watch of its own back.
    if (first === undefined || !(this.#isShared || first.isWaiting)) return;
    if (this.#heartbeat !== undefined && this.#pending.has(this.#heartbeat)) return;
    const event = this.#isShared
      ? progressEvent(revision, false, { revision: 0, count: 0 })
      : progressEvent(revision, first.isCurrent, first.start);
    this.#heartbeat = [event].values();
    this.#add(this.#heartbeat);
  }

  #fail(source: Source, thrown: unknown): void {
    if (!this.#sources.has(source)) return;
    const error = apiErrorOf(thrown, "read");
    if (error.code === "internal") this.#defect = error;
    if (source.place === undefined || !concernsOneWatch(error)) endStream(this.#response, error);
    else this.#add([watchEndEvent(error, source.place)].values());
    this.#remove(source);
  }

  #remove(source: Source): void {
    this.#sources.delete(source);
    source.watch.close();
    this.#wake?.();
  }

  #close(): void {
    for (const source of this.#sources) this.#remove(source);
  }
}

/** Whether `error` is about what a watch asks for, and not about this node or the login. */
export function concernsOneWatch({ code }: ApiError): boolean {
  return ["compacted", "permission_denied", "invalid_argument", "too_large"].includes(code);
}
