import { isTransient, type LogIndex, none, sameBytes } from "@quorate/core";
import {
  type AbortSignalLike,
  type CallOptions,
  type Clock,
  innerOf,
  type InstanceLife,
  type ReadOptions,
  type Replica,
  Scope,
  StopSignal,
  WaitQueue,
} from "@quorate/runtime";

/** After this many milliseconds without a new entry, the replica must show within as many that it has a leader. */
const quietMs = 2000;
/** The pause after a read has failed, in milliseconds. */
const retryMs = 100;
/** How many reads of a round are in progress at a time, so that they leave room for others. */
const readCountMax = 32;
/** A round is followed by a pause that is this many times as long, so that writes keep the processor. */
const pauseFactor = 19;
/** The longest such pause, in milliseconds. Most of a round through another host is spent waiting. */
const pauseMsMax = { here: 2000, relayed: 100 };

/** A point in the history that one replica has seen. An index counts only within one group. */
interface Position {
  readonly originCount: number;
  readonly index: LogIndex;
}

/** The encoded answer to a query, in the state at some position. */
export interface LiveAnswer extends Position {
  readonly bytes: Uint8Array;
}

/** What live queries need to know about a state machine. */
export interface LiveDeps<Query, Answer> {
  readonly replica: Replica<Query, Answer>;
  readonly clock: Clock;
  /** A query that costs nothing. */
  readonly probe: Query;
  /** Equal answers must give equal bytes. */
  encode(answer: Answer): Uint8Array;
}

/** The options of one reader. The timeout applies to the first answer. */
export interface LiveOptions extends CallOptions {
  /** Whether to fail while the replica has no leader, for a reader that can go to another replica. */
  readonly needsLeader?: boolean;
}

/** One query, and all who follow it. */
interface Feed<Query> {
  readonly query: Query;
  readonly waiters: WaitQueue;
  readerCount: number;
  /** Its position never goes back. */
  latest: LiveAnswer | undefined;
  failure: { readonly error: unknown } | undefined;
}

/**
 * Follows the answers to queries on one replica. It uses nothing but reads, so it needs no history, and works
 * through snapshots, changes of leader, and on a host that has no copy.
 *
 * A reader begins with a linearizable read. One loop then waits until the replica has applied another entry, and
 * runs a *round*, in which it repeats each query once. A reader takes the latest answer whenever it is ready,
 * so a slow one skips answers, and holds nothing up.
 */
export class LiveQueries<Query, Answer> {
  readonly #deps: LiveDeps<Query, Answer>;
  readonly #life: InstanceLife | undefined;
  readonly #feeds = new Map<string, Feed<Query>>();
  /** Stops the loop, which runs while there are feeds. */
  #stop: StopSignal | undefined;
  /** Why the last linearizable read has failed, if it has. */
  #outage: { readonly error: unknown } | undefined;

  constructor(deps: LiveDeps<Query, Answer>) {
    this.#deps = deps;
    this.#life = innerOf(deps.replica).life;
  }

  /**
   * Yields the present answer to `query`, and then each that differs, until the signal aborts. Queries with the
   * same `key` must be equal. Throws as a read does, and later only if the replica can never answer again.
   */
  async *follow(
    key: string,
    query: Query,
    { signal, timeoutMs, needsLeader = false }: LiveOptions,
  ): AsyncGenerator<LiveAnswer, void> {
    // The feed is in every round that begins after the first read, so no change falls between the two.
    const feed = this.#join(key, query);
    const scope = new Scope(this.#deps.clock, signal);
    try {
      const first = this.#refresh(feed, { signal, timeoutMs });
      await (innerOf(this.#deps.replica).simulated?.attend(first) ?? first);
      this.#outage = undefined;
      for (let last: LiveAnswer | undefined; scope.isRunning;) {
        const failure = feed.failure ?? (needsLeader ? this.#outage : undefined);
        if (failure !== undefined) throw failure.error;
        const { latest } = feed;
        if (latest !== undefined && !isSameAnswer(latest, last)) yield (last = latest);
        else await scope.until("another answer", feed.waiters, () => true);
      }
    } catch (error) {
      if (scope.isRunning) throw error;
    } finally {
      this.#leave(key, feed);
    }
  }

  #join(key: string, query: Query): Feed<Query> {
    let feed = this.#feeds.get(key);
    if (feed === undefined || feed.failure !== undefined) {
      const waiters = new WaitQueue();
      feed = { query, waiters, readerCount: 0, latest: undefined, failure: undefined };
      this.#feeds.set(key, feed);
    }
    feed.readerCount += 1;
    if (this.#stop === undefined) void this.#run((this.#stop = new StopSignal()));
    return feed;
  }

  #leave(key: string, feed: Feed<Query>): void {
    feed.readerCount -= 1;
    if (feed.readerCount === 0 && this.#feeds.get(key) === feed) this.#feeds.delete(key);
    if (this.#feeds.size > 0) return;
    this.#stop?.abort();
    this.#stop = undefined;
  }

  async #run(signal: AbortSignalLike): Promise<void> {
    const { replica, clock, probe } = this.#deps;
    const scope = new Scope(clock, signal);
    const call = { signal, timeoutMs: quietMs };
    /** Every feed has an answer that is at least this new, or is about to get its first. */
    let done: Position = { originCount: this.#originCount, index: none };
    for (let isInDoubt = false; scope.isRunning;) {
      isInDoubt ||= done.originCount !== this.#originCount;
      try {
        const next = isInDoubt ? call : localFrom(done.index + 1, call);
        const { index } = await replica.read(probe, next);
        const position = { originCount: this.#originCount, index };
        [isInDoubt, this.#outage] = [false, undefined];
        if (!isAfter(position, done)) continue;
        const startMs = clock.now();
        await this.#round(localFrom(index, { signal }));
        done = position;
        const isRelayed = innerOf(replica).localCopy?.plan() === "elsewhere";
        const pauseMs = pauseFactor * (clock.now() - startMs);
        await scope.sleep(Math.min(pauseMs, isRelayed ? pauseMsMax.relayed : pauseMsMax.here));
      } catch (error) {
        if (!scope.isRunning) return;
        if (!isTransient(error)) {
          this.#stop = undefined;
          return this.#feeds.forEach((feed) => fail(feed, error));
        }
        if (isInDoubt) {
          this.#outage = { error };
          for (const feed of this.#feeds.values()) feed.waiters.notify();
        }
        await scope.sleep(retryMs);
        isInDoubt = true;
      }
    }
  }

  /** Repeats every query, and resolves once the readers that were waiting have had their turn. */
  async #round(options: ReadOptions): Promise<void> {
    const refresh = (feed: Feed<Query>): Promise<void> =>
      this.#refresh(feed, options).catch((error: unknown) => {
        if (isTransient(error) || options.signal?.aborted === true) throw error;
        fail(feed, error);
      });
    const feeds = [...this.#feeds.values()].values();
    const refreshMore = async (): Promise<void> => {
      for (const feed of feeds) await refresh(feed);
    };
    await Promise.all(
      Array.from({ length: Math.min(readCountMax, this.#feeds.size) }, refreshMore),
    );
    await new Promise<void>((resolve) => this.#deps.clock.defer(resolve));
  }

  async #refresh(feed: Feed<Query>, options: ReadOptions): Promise<void> {
    const { index, answer } = await this.#deps.replica.read(feed.query, options);
    const before = feed.latest;
    const position = { originCount: this.#originCount, index };
    if (before !== undefined && !isAfter(position, before)) return;
    const bytes = this.#deps.encode(answer);
    // Equal answers share their bytes, which makes the comparison cheap for each reader.
    const isSame = before !== undefined && sameBytes(bytes, before.bytes);
    feed.latest = { ...position, bytes: isSame ? before.bytes : bytes };
    if (!isSame) feed.waiters.notify();
  }

  get #originCount(): number {
    return this.#life?.originCount ?? 1;
  }
}

function localFrom(atLeast: LogIndex, options: CallOptions): ReadOptions {
  return { ...options, consistency: "local", atLeast };
}

function isAfter(one: Position, other: Position): boolean {
  if (one.originCount !== other.originCount) return one.originCount > other.originCount;
  return one.index > other.index;
}

function isSameAnswer({ bytes }: LiveAnswer, other: LiveAnswer | undefined): boolean {
  return other !== undefined && (bytes === other.bytes || sameBytes(bytes, other.bytes));
}

function fail(feed: Feed<unknown>, error: unknown): void {
  feed.failure ??= { error };
  feed.waiters.notify();
}
