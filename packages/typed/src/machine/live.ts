import { isTransient, type LogIndex, none, sameBytes } from "@quorate/core";
import {
  type AbortSignalLike,
  type CallOptions,
  type Clock,
  innerOf,
  type InstanceLife,
  type ReadOptions,
  type Replica,
  retrying,
  Scope,
  StopSignal,
  WaitQueue,
} from "@quorate/runtime";
import { QueryTurns } from "./turns.ts";

/** After this many milliseconds without a new entry, a replica in doubt must show within as many that it has a leader. */
const quietMs = 2000;
/** The timeout of a read that waits for the next entry, in milliseconds. It is aborted long before. */
const neverMs = 2 ** 30;
/** For how long the answer to a slow query outlasts its readers, who may be renewing a stream, in milliseconds. */
const lingerMs = 2000;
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

/** Hears when a reader's query runs. Each `begin` is followed by one `end`. */
export interface LiveProgress {
  /** The query runs once this has resolved. */
  begin(): Promise<unknown>;
  end(): void;
}

/** The options of one reader. The timeout applies to the first answer, apart from its wait behind other queries. */
export interface LiveOptions extends CallOptions {
  /** Whether to fail while the replica has no leader, for a reader that can go to another replica. */
  readonly needsLeader?: boolean;
  readonly progress?: LiveProgress | undefined;
}

/** A call of the function `name`. Those with the same `key` must be equal. */
interface Followed<Query> {
  readonly key: string;
  readonly name: string;
  readonly query: Query;
}

/** One query, and all who follow it. */
interface Feed<Query> extends Followed<Query> {
  readonly waiters: WaitQueue;
  readonly readers: Set<LiveOptions>;
  /** The run that is in progress, or waits for its turn. */
  run?: Promise<void> | undefined;
  /** Its position never goes back. */
  latest: LiveAnswer | undefined;
  failure: { readonly error: unknown } | undefined;
}

/**
 * Follows the answers to queries on one replica. It uses nothing but reads, so it needs no history, and works
 * through snapshots, changes of leader, and on a host that has no copy.
 *
 * A reader begins with a linearizable read of the probe, and then runs its query in a state that is at least as new.
 * One loop then waits until the replica has applied another entry, and
 * runs a *round*, in which it repeats each query once. A reader takes the latest answer whenever it is ready,
 * so a slow one skips answers, and holds nothing up.
 */
export class LiveQueries<Query, Answer> {
  readonly #deps: LiveDeps<Query, Answer>;
  readonly #life: InstanceLife | undefined;
  readonly #feeds = new Map<string, Feed<Query>>();
  readonly #turns: QueryTurns;
  #readerCount = 0;
  /** The position of the latest round. */
  #reached: Position = { originCount: 0, index: none };
  /** When a query last ended. */
  #ranAtMs = -Infinity;
  /** Stops the loop, which runs while there are readers. */
  #stop: StopSignal | undefined;
  /** Why the last linearizable read has failed, if it has. */
  #outage: { readonly error: unknown } | undefined;

  constructor(deps: LiveDeps<Query, Answer>) {
    this.#deps = deps;
    this.#life = innerOf(deps.replica).life;
    this.#turns = new QueryTurns(deps.clock);
  }

  /**
   * Yields the present answer to a query, and then each that differs, until the signal aborts. Throws as a read
   * does, and later only if the replica can never answer again.
   */
  async *follow(followed: Followed<Query>, options: LiveOptions): AsyncGenerator<LiveAnswer, void> {
    const { replica, clock, probe } = this.#deps;
    const { signal, timeoutMs, needsLeader = false, progress } = options;
    const scope = new Scope(clock, signal);
    const attend = <T>(call: Promise<T>): Promise<T> =>
      innerOf(replica).simulated?.attend(call) ?? call;
    let leave: (() => void) | undefined;
    try {
      const probed = this.#positionOf(await attend(replica.read(probe, { signal, timeoutMs })));
      this.#outage = undefined;
      // The feed is in every later round, so no change falls between the first answer and those.
      const position = isAfter(this.#reached, probed) ? this.#reached : probed;
      const feed = this.#join(followed, options);
      leave = () => this.#leave(feed, options);
      try {
        await progress?.begin();
        await attend(scope.wait("the first answer", this.#refresh(feed, position, timeoutMs)));
      } finally {
        progress?.end();
      }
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
      leave?.();
    }
  }

  #join(followed: Followed<Query>, reader: LiveOptions): Feed<Query> {
    let feed = this.#feeds.get(followed.key);
    if (feed === undefined || feed.failure !== undefined) {
      const waiters = new WaitQueue();
      feed = { ...followed, waiters, readers: new Set(), latest: undefined, failure: undefined };
      this.#feeds.set(feed.key, feed);
    }
    feed.readers.add(reader);
    this.#readerCount += 1;
    if (this.#stop === undefined) void this.#run((this.#stop = new StopSignal()));
    return feed;
  }

  #leave(feed: Feed<Query>, reader: LiveOptions): void {
    feed.readers.delete(reader);
    const forget = (): unknown =>
      feed.readers.size === 0 && this.#feeds.get(feed.key) === feed && this.#feeds.delete(feed.key);
    if (!this.#turns.isSlow(feed.name)) forget();
    else this.#deps.clock.setTimer(lingerMs, forget).keepAlive?.(false);
    this.#readerCount -= 1;
    if (this.#readerCount > 0) return;
    this.#stop?.abort();
    this.#stop = undefined;
  }

  async #run(signal: AbortSignalLike): Promise<void> {
    const { replica, clock, probe } = this.#deps;
    const scope = new Scope(clock, signal);
    /** Every feed has an answer that is at least this new, or is about to get its first. */
    let done: Position = { originCount: this.#originCount, index: none };
    for (let isInDoubt = false; scope.isRunning;) {
      isInDoubt ||= done.originCount !== this.#originCount;
      const askedMs = clock.now();
      try {
        const read: Pick<Position, "index"> | undefined = await (isInDoubt
          ? replica.read(probe, { signal, timeoutMs: quietMs })
          : this.#entryAfter(done, scope));
        isInDoubt = read === undefined && scope.isRunning && this.#mayBeStale();
        if (read === undefined) continue;
        const position = this.#positionOf(read);
        this.#outage = undefined;
        if (!isAfter(position, done)) continue;
        const pauseMs = pauseFactor * (await this.#round(position));
        done = position;
        await scope.sleep(
          Math.min(pauseMs, this.#isRelayed ? pauseMsMax.relayed : pauseMsMax.here),
        );
      } catch (error) {
        if (!scope.isRunning) return;
        if (!isTransient(error)) {
          this.#stop = undefined;
          return this.#feeds.forEach((feed) => fail(feed, error));
        }
        // A slow query may have used up the time of the read.
        if (isInDoubt && this.#ranAtMs <= askedMs) {
          this.#outage = { error };
          for (const feed of this.#feeds.values()) feed.waiters.notify();
        }
        await scope.sleep(retryMs, { routine: retrying });
        isInDoubt = true;
      }
    }
  }

  /** Resolves once the replica has applied another entry, or with undefined after a while that a test may skip. */
  #entryAfter({ index }: Position, scope: Scope): Promise<Pick<Position, "index"> | undefined> {
    const { replica, probe } = this.#deps;
    const signal = new StopSignal();
    // Another host would not hear of the abort.
    const timeoutMs = this.#isRelayed ? quietMs : neverMs;
    const reading = replica.read(probe, localFrom(index + 1, { signal, timeoutMs }));
    return scope.within(quietMs, reading, { routine: {} }).finally(() => signal.abort());
  }

  /** Whether the silence calls for a linearizable read, which would wake an idle group. */
  #mayBeStale(): boolean {
    if (this.#isRelayed) return true;
    const { leader, appliedIndex, commitIndex } = this.#deps.replica.status();
    const isSound =
      leader !== none && appliedIndex >= commitIndex && this.#life?.isHeldBack !== true;
    const isAsked = ({ readers }: Feed<Query>): boolean =>
      readers.values().some((reader) => reader.needsLeader);
    return !isSound && this.#feeds.values().some(isAsked);
  }

  /** Repeats every query. Resolves with the time that took, once the waiting readers have had their turn. */
  async #round(position: Position): Promise<number> {
    const { clock } = this.#deps;
    this.#reached = position;
    const due = [...this.#feeds.values()]
      .filter((feed) => isDue(feed, position))
      .map((feed) => ({ feed, told: [...feed.readers].flatMap(({ progress }) => progress ?? []) }));
    await Promise.all(due.flatMap(({ told }) => told.map((progress) => progress.begin())));
    const [startMs, rest] = [clock.now(), due.values()];
    let setback: { readonly error: unknown } | undefined;
    const refreshMore = async (): Promise<void> => {
      for (const { feed, told } of rest) {
        try {
          if (setback === undefined) await this.#refresh(feed, position);
        } catch (error) {
          if (isTransient(error)) setback = { error };
          else fail(feed, error);
        }
        for (const progress of told) progress.end();
      }
    };
    await Promise.all(Array.from({ length: Math.min(readCountMax, due.length) }, refreshMore));
    if (setback !== undefined) throw setback.error;
    await new Promise<void>((resolve) => clock.defer(resolve));
    return clock.now() - startMs;
  }

  /** Resolves once `feed` has an answer that is as new as `position`. Its readers share each run. */
  async #refresh(feed: Feed<Query>, position: Position, timeoutMs?: number): Promise<void> {
    while (feed.run !== undefined) await feed.run;
    if (!isDue(feed, position)) return;
    const read = (): Promise<void> => this.#read(feed, localFrom(position.index, { timeoutMs }));
    await (feed.run = this.#turns.take(feed.name, read).finally(() => (feed.run = undefined)));
  }

  async #read(feed: Feed<Query>, options: ReadOptions): Promise<void> {
    if (feed.readers.size === 0) return;
    const read = await this.#deps.replica.read(feed.query, options);
    this.#ranAtMs = this.#deps.clock.now();
    const [before, position] = [feed.latest, this.#positionOf(read)];
    if (before !== undefined && !isAfter(position, before)) return;
    const bytes = this.#deps.encode(read.answer);
    // Equal answers share their bytes, which makes the comparison cheap for each reader.
    const isSame = before !== undefined && sameBytes(bytes, before.bytes);
    feed.latest = { ...position, bytes: isSame ? before.bytes : bytes };
    if (!isSame) feed.waiters.notify();
  }

  #positionOf({ index }: Pick<Position, "index">): Position {
    return { originCount: this.#originCount, index };
  }

  /** Whether reads go to another host. */
  get #isRelayed(): boolean {
    const { localCopy } = innerOf(this.#deps.replica);
    return localCopy !== undefined && localCopy.current() === undefined;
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

function isDue({ readers, latest }: Feed<unknown>, position: Position): boolean {
  return readers.size > 0 && (latest === undefined || isAfter(position, latest));
}

function isSameAnswer({ bytes }: LiveAnswer, other: LiveAnswer | undefined): boolean {
  return other !== undefined && (bytes === other.bytes || sameBytes(bytes, other.bytes));
}

function fail(feed: Feed<unknown>, error: unknown): void {
  feed.failure ??= { error };
  feed.waiters.notify();
}
