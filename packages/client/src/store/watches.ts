// A stream of watches is replaced, never changed, since a load balancer may send the next request to another
// node, and may not pass on a request's body until it is complete. A stream for new watches also absorbs the
// streams that have no more watches than it has, so a long-lived watch seldom moves. The price is a new
// connection for each batch of new watches.
import { RaftError } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import { type Timer, whenAborted } from "@quorate/runtime";
import { type RawWatch, WatchBudget, type WatchRequest } from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { type AttemptOptions, bodyBytesUsual, OldServers } from "../calls/request.ts";
import type { ClientRequests } from "../calls/requests.ts";
import { Timeout } from "../calls/timeout.ts";
import { closedError } from "./errors.ts";
import { type StreamDeps, WatchStream } from "./watch-stream.ts";
import { HttpWatch, type WatchDeps } from "./watch.ts";

/** How many watches a client may have. */
const watchCountMax = 50_000;
/** How much memory the changes of all its watches may take, in bytes. */
const budgetBytesMax = 64 * 1024 * 1024;
/** How many streams that are less than half full are kept, and how many while watches are moving. */
const streamCountUsual = 4;
const streamCountMax = 8;
/** To move watches that take so many bytes in a request costs less than another connection. */
const cheapBytes = 4096;
/** How long the next stream waits for the last one to catch up, so as to replace it, in milliseconds. */
const settleMs = 100;
/** The least time from the request for a stream to the next if one has failed, in milliseconds. */
const pauseMs = 250;

/**
 * The watches of a client, on a few streams. Behind a load balancer, no later request would find the node
 * that serves a stream, so a stream never gains a watch. New watches get a new stream, which also takes over
 * those of the streams that are no larger. As in a log-structured merge tree, that keeps the streams few, and
 * a watch that lasts moves seldom.
 *
 * That takes about one connection for every 2,000 to 4,000 watches.
 */
export class ClientWatches implements WatchDeps, StreamDeps {
  readonly requests: ClientRequests;
  readonly silenceMs: number;
  /** Locks wait for watches, which must therefore begin under a test's fake timers too. */
  readonly clock: UnfakedClock = new UnfakedClock();
  readonly budget: WatchBudget = new WatchBudget(() => budgetBytesMax);
  readonly #all = new Set<HttpWatch>();
  /** The watches that wait for a stream. */
  readonly #wanted = new Set<HttpWatch>();
  readonly #streams = new Set<WatchStream>();
  readonly #oldServers = new OldServers();
  #newest: WatchStream | undefined;
  #openedAt = -Infinity;
  #pausedUntil = 0;
  #failure: string | undefined;
  #isPlanning = false;
  #timer: Timer | undefined;

  constructor(requests: ClientRequests, silenceMs: number) {
    this.requests = requests;
    this.silenceMs = silenceMs;
  }

  /** Begins a watch. Rejects with an `ApiError`, or with `busy` or `closed`. */
  async begin(request: WatchRequest, options: AttemptOptions): Promise<RawWatch> {
    if (this.#all.size >= watchCountMax) {
      const advice = "close those that are not read, or watch a prefix instead of its keys";
      throw new RaftError("busy", `${watchCountMax} watches are open: ${advice}`);
    }
    const timeoutMs = this.requests.timeoutMsOf(options);
    const watch = new HttpWatch(this, request);
    const giveUp = (): void => {
      watch.stop(
        new ApiError(
          "unavailable",
          this.#failure ?? `no answer within ${Math.round(timeoutMs)} ms`,
        ),
      );
    };
    const timeout = new Timeout(timeoutMs, giveUp);
    const unlisten = options.signal && whenAborted(options.signal, giveUp);
    this.#all.add(watch);
    this.budget.watchCount = this.#all.size;
    this.want(watch);
    try {
      await watch.beginning;
      this.#failure = undefined;
      return watch;
    } finally {
      timeout.cancel();
      unlisten?.();
    }
  }

  /** Ends all watches with `closed`. */
  close(): void {
    for (const watch of this.#all) watch.stop(closedError());
    this.#timer?.cancel();
  }

  want(watch: HttpWatch): void {
    this.#wanted.add(watch);
    this.onChange();
  }

  forget(watch: HttpWatch): void {
    this.#all.delete(watch);
    this.budget.watchCount = this.#all.size;
    this.#wanted.delete(watch);
  }

  readonly onFailure = (reason: string): void => {
    this.#failure = reason;
  };

  onEnd(stream: WatchStream, end: Parameters<StreamDeps["onEnd"]>[1]): void {
    this.#streams.delete(stream);
    if (this.#newest === stream) this.#newest = undefined;
    if (end === "unsupported") this.#oldServers.note();
    if (end === "failed") this.#pausedUntil = this.#openedAt + pauseMs;
    this.onChange();
  }

  /** All that changes in one iteration of the event loop shares a stream. */
  onChange(): void {
    if (this.#isPlanning) return;
    this.#isPlanning = true;
    this.clock.defer(() => {
      this.#isPlanning = false;
      this.#plan();
    });
  }

  #plan(): void {
    this.#timer?.cancel();
    if (this.#all.size === 0) return;
    const { beganAt } = this.#newest ?? { beganAt: 0 };
    if (beganAt === undefined) return;
    const settledAt = this.#newest?.isSettled === false ? beganAt + settleMs : 0;
    const waitMs = Math.max(settledAt, this.#pausedUntil) - this.clock.now();
    if (waitMs > 0) {
      this.#timer = this.clock.setTimer(waitMs, () => this.#plan());
    } else if (this.#oldServers.areKnown) {
      for (const watch of this.#wanted) this.#open([watch], false);
    } else {
      const watches = this.#nextWatches();
      if (watches.length > 0) this.#newest = this.#open(watches, true);
    }
  }

  #open(watches: readonly HttpWatch[], isShared: boolean): WatchStream {
    for (const watch of watches) this.#wanted.delete(watch);
    const stream = new WatchStream(this, watches, isShared);
    this.#streams.add(stream);
    this.#openedAt = this.clock.now();
    return stream;
  }

  /** The watches of the next stream: those that wait, and those of the streams that it replaces. */
  #nextWatches(): readonly HttpWatch[] {
    const added: HttpWatch[] = [];
    let bytes = 0;
    for (const watch of this.#wanted) {
      if (bytes + watch.requestBytes > bodyBytesUsual) break;
      added.push(watch);
      bytes += watch.requestBytes;
    }
    const isSmall = ({ requestBytes }: WatchStream): boolean => requestBytes <= bodyBytesUsual / 2;
    const streams = [...this.#streams].toSorted(
      (one, other) => one.requestBytes - other.requestBytes,
    );
    const smallCount = streams.filter(isSmall).length;
    const isUntidy = smallCount > streamCountUsual || streams.some(({ isWasteful }) => isWasteful);
    if (added.length === 0 && !isUntidy) return [];
    const replaced: WatchStream[] = [];
    for (const stream of streams) {
      const isCrowded = isSmall(stream) && smallCount - replaced.length >= streamCountUsual;
      const isCheap = stream.requestBytes <= Math.max(cheapBytes, bytes);
      const fits = bytes + stream.requestBytes <= bodyBytesUsual;
      if (!(isCrowded || isCheap || stream.isWasteful) || !fits || !stream.isSettled) continue;
      replaced.push(stream);
      bytes += stream.requestBytes;
    }
    const isGain = replaced.length > 1 || replaced.some(({ isWasteful }) => isWasteful);
    const isBelowLimit = smallCount < streamCountMax || replaced.length > 0;
    if (!isGain && (added.length === 0 || !isBelowLimit)) return [];
    return [...added, ...replaced.flatMap(({ watches }) => watches)];
  }
}
