import { hasCode, isTransient, messageOf, RaftError } from "@quorate/core";
import { type Backoff, backoffMs, type Scope } from "@quorate/runtime";
import { raftErrorOf } from "../api/raft-error.ts";
import type { RetryingRequests } from "../calls/retrying.ts";
import { networkScope } from "../calls/scope.ts";
import { type Reader, WatchStream } from "./watch-stream.ts";

/** A browser allows six connections to a server. More streams than usual are only for a server that limits bodies. */
const streamCount = { usual: 3, max: 5 };
/** Streams are merged after this many milliseconds, or after this many times as long as their first answers took. */
const merging = { afterMs: 1000, factor: 10 };
/** The pauses after streams have failed. */
const backoff: Backoff = { firstMs: 100, longestMs: 2000 };

/**
 * Spreads the live queries of a client over few streams. A stream cannot be extended, and replacing it repeats
 * its queries. So new queries get a stream of their own, or replace a small one, and the streams are merged later.
 * A query leaves its stream before the next is requested, so no answer is older than an earlier one.
 */
export class WatchStreams {
  readonly #requests: RetryingRequests;
  readonly #path: string;
  readonly #streams = new Set<WatchStream>();
  /** The queries that are in no stream. */
  readonly #waiting = new Set<Reader>();
  /** Is there while there are queries. */
  #loop: Scope | undefined;
  #mergedMs = 0;
  /** How long a request may be, as far as refusals have shown. */
  #bytesMax = Infinity;
  #failureCount = 0;

  constructor(requests: RetryingRequests, path: string) {
    this.#requests = requests;
    this.#path = path;
  }

  add(reader: Reader): void {
    this.#waiting.add(reader);
    if (this.#loop === undefined) void this.#run((this.#loop = networkScope()));
    this.#loop.wake();
  }

  delete(reader: Reader): void {
    this.#waiting.delete(reader);
    for (const stream of this.#streams) {
      if (stream.readers.delete(reader) && stream.readers.size === 0) this.#close(stream);
    }
    this.#loop?.wake();
  }

  async #run(scope: Scope): Promise<void> {
    while (this.#waiting.size + this.#streams.size > 0) {
      await scope.idle(this.#streams.size > 1 ? merging.afterMs / 4 : Infinity);
      // Queries that begin together share their first request.
      await networkScope().sleep(0);
      this.#merge();
      this.#place();
    }
    this.#loop = undefined;
  }

  #merge(): void {
    const nowMs = performance.now();
    const streams = [...this.#streams];
    if (streams.length < 2) this.#mergedMs = nowMs;
    const readers = streams.flatMap((stream) => [...stream.readers]);
    const pausesMs = streams.map(({ firstAnswersMs }) => merging.factor * firstAnswersMs);
    if (nowMs - this.#mergedMs < Math.max(merging.afterMs, ...pausesMs)) return;
    if (bytesOf(readers) > this.#bytesMax) return;
    this.#mergedMs = nowMs;
    for (const stream of streams) this.#close(stream);
    void this.#open(readers);
  }

  /** Gives the waiting queries a stream, unless all that could be replaced still wait for first answers. */
  #place(): void {
    for (const first of this.#waiting) {
      const readers = [first];
      if (this.#streams.size >= streamCount.usual) {
        // The largest stream is left alone.
        const small = [...this.#streams]
          .toSorted((a, b) => a.readers.size - b.readers.size)
          .slice(0, -1)
          .filter((stream) => bytesOf([first, ...stream.readers]) <= this.#bytesMax);
        const replaced = small.find(({ isAnswered }) => isAnswered);
        if (replaced !== undefined) readers.push(...this.#close(replaced));
        else if (small.length > 0) return;
        else if (this.#streams.size >= streamCount.max) {
          const reason = `the live queries do not fit into ${streamCount.max} requests: raise the server's limit on bodies`;
          first.tell({ failure: new RaftError("too_large", reason), isCurrent: false });
          continue;
        }
      }
      for (const other of this.#waiting) {
        if (other !== first && bytesOf([...readers, other]) <= this.#bytesMax) readers.push(other);
      }
      void this.#open(readers);
    }
  }

  async #open(readers: readonly Reader[]): Promise<void> {
    const stream = new WatchStream(readers, () => this.#loop?.wake());
    for (const reader of readers) this.#waiting.delete(reader);
    this.#streams.add(stream);
    try {
      await stream.run(this.#requests, this.#path);
      this.#failureCount = 0;
    } catch (thrown) {
      const error = raftErrorOf(thrown);
      const isTooLarge = hasCode(error, "too_large");
      if (isTooLarge && readers.length > 1) {
        this.#bytesMax = Math.min(this.#bytesMax, 0.75 * bytesOf(readers));
      } else if (!stream.signal.aborted) {
        // A query that is too large by itself has made the limit look lower than it is.
        if (isTooLarge) this.#bytesMax = Infinity;
        const news = isTransient(error) ? { reason: messageOf(error) } : { failure: error };
        for (const reader of stream.readers) reader.tell({ ...news, isCurrent: false });
        await networkScope(stream.signal).sleep(backoffMs(++this.#failureCount, backoff));
      }
    }
    for (const reader of this.#close(stream)) this.add(reader);
  }

  /** Returns the queries that the stream had. */
  #close(stream: WatchStream): readonly Reader[] {
    const readers = [...stream.readers];
    this.#streams.delete(stream);
    stream.readers.clear();
    stream.signal.abort();
    return readers;
  }
}

/** About how long a request for `readers` is. */
function bytesOf(readers: readonly Reader[]): number {
  return readers.reduce((sum, { call }) => sum + call.name.length + call.data.length + 22, 0);
}
