import { PassThrough } from "node:stream";
import { setImmediate as nextIteration, setTimeout as sleep } from "node:timers/promises";
import { progressEvents } from "@quorate/client/internal";
import { isOpen, sendEvents } from "../http/event-stream.ts";

/** How many bytes are written at once. */
const chunkBytes = 64 * 1024;
/** How long the head of a response takes to leave, in milliseconds. Hono holds it back for one timer. */
const headMs = 2;

/**
 * The events of one stream of live queries, on their way to its reader. Those that arise together share a write.
 * A large one is written piece by piece, so that streams can share its bytes.
 */
export class Outbox {
  readonly events: PassThrough = new PassThrough();
  /** Since when the reader has taken nothing of what waits for it. */
  movedAtMs: number = performance.now();
  readonly #queue: { pieces: Iterator<Uint8Array, undefined>; drop: () => void }[] = [];
  #isFlushing = false;
  #runningCount = 0;
  /** Defined from the event `begun` until `idle`. Resolves when `begun` has had the time to leave the process. */
  #begun: Promise<unknown> | undefined;
  #hasBegun = false;

  /** Queues an event, and calls `render` for its parts when it is next. Settles when it is written or dropped. */
  send(render: () => readonly (string | Uint8Array)[]): Promise<void> {
    const sent = Promise.withResolvers<void>();
    this.#queue.push({ pieces: piecesOf(render, sent), drop: sent.resolve });
    void this.#flush();
    return sent.promise;
  }

  /** Shows that the server is alive, unless other events do. */
  beat(): void {
    if (!this.#isFlushing) void this.send(() => [":\n"]);
  }

  /** A query is about to run. It may once this resolves. */
  begin(): Promise<unknown> {
    this.#runningCount += 1;
    if (this.#begun !== undefined) return this.#begun;
    void this.send(() => [progressEvent("begun")]);
    const leaving = (): Promise<void> => (this.#hasBegun ? nextIteration() : sleep(headMs));
    return (this.#begun = nextTick()
      .then(leaving)
      .then(() => (this.#hasBegun = true)));
  }

  /** That query has run. */
  end(): void {
    this.#runningCount -= 1;
    if (this.#runningCount === 0) void this.#flush();
  }

  async #flush(): Promise<void> {
    if (this.#isFlushing) return;
    [this.#isFlushing, this.movedAtMs] = [true, performance.now()];
    await nextTick();
    for (let chunk; isOpen(this.events) && (chunk = this.#nextChunk()).length > 0;) {
      await sendEvents(this.events, chunk);
      this.movedAtMs = performance.now();
    }
    for (const { drop } of this.#queue.splice(0)) drop();
    this.#isFlushing = false;
  }

  #nextChunk(): Uint8Array {
    const pieces: Uint8Array[] = [];
    for (let bytes = 0; this.#queue[0] !== undefined && bytes < chunkBytes;) {
      const { value } = this.#queue[0].pieces.next();
      if (value === undefined) this.#queue.shift();
      else pieces.push(value);
      bytes += value?.length ?? 0;
    }
    if (this.#queue.length === 0 && this.#runningCount === 0 && this.#begun !== undefined) {
      this.#begun = undefined;
      pieces.push(Buffer.from(progressEvent("idle")));
    }
    return Buffer.concat(pieces);
  }
}

function* piecesOf(
  render: () => readonly (string | Uint8Array)[],
  sent: PromiseWithResolvers<void>,
): Generator<Uint8Array, undefined> {
  try {
    for (const part of render()) {
      const bytes = typeof part === "string" ? Buffer.from(part) : part;
      for (let at = 0; at < bytes.length; at += chunkBytes) {
        yield bytes.subarray(at, at + chunkBytes);
      }
    }
    sent.resolve();
  } catch (error) {
    sent.reject(error);
  }
}

function progressEvent(name: keyof typeof progressEvents): string {
  return `event: ${progressEvents[name]}\ndata: {}\n\n`;
}

/** Resolves once the promise jobs of this moment have run. */
function nextTick(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
