import { assert, at, RaftError } from "@quorate/core";
import type { AbortSignalLike, CallOptions } from "@quorate/runtime";
import {
  type ByteString,
  type Comparison,
  type KeyValue,
  type LeaseId,
  prefixRange,
  type RangeRequest,
  type Revision,
} from "@quorate/store";
import { partingMs } from "../front/lease.ts";
import { type KeyClaim, deletedError } from "./claim.ts";
import type { ClaimRequest, KeyClaims, Obstacle } from "./claims.ts";
import { holdersText, type OwnNote, placeOf } from "./places.ts";
import { backoff, changed } from "./waits.ts";

/** How many waiters at the head of a queue are checked for a process that is gone, besides its holders. */
const headCount = 16;
/**
 * A holder that has waited for at least this many milliseconds records when it got the lock. For
 * the others, the time in the key is close enough.
 */
const notedWaitMs = 1000;

/** A request to be among the first `holders` of the keys with `prefix`. */
export interface QueueRequest extends Pick<
  ClaimRequest,
  "subject" | "ttlMs" | "outlastsExit" | "activity"
> {
  readonly prefix: ByteString;
  readonly holders: number;
  readonly note: OwnNote;
  readonly waits: boolean;
}

interface QueuePosition {
  readonly claim: KeyClaim;
  isHeld: boolean;
  wake?: () => void;
}

/**
 * Fair queues of keys, ordered by the revision of their creation. The oldest `holders` keys of a
 * queue hold the lock. Once its key is put, a request passes through these states, or skips to the
 * last if the lock is free:
 *
 * - *in line*: enough requests of the same store are ahead to keep it out, so it waits without any
 *   call.
 * - *advancing*: it watches only the keys just ahead of it, so a release does not wake every
 *   waiter.
 * - *held*: fewer than `holders` keys are older than its own.
 *
 * Keys begin with the wall time, so that a waiter need not read the keys behind it. A wrong clock
 * makes that read longer, but never changes the order.
 *
 * The keys of a lock are those under `_quorate/locks/NAME/`. Any other key that somebody puts there blocks
 * the lock like a holder, and is listed as one.
 */
export class Queues {
  readonly #claims: KeyClaims;
  /**
   * The requests of this store in each queue, in order. Only the first `holders` of them read and
   * watch.
   */
  readonly #lines = new Map<string, QueuePosition[]>();
  /** The reads of holders that are under way. Calls that give up together share one. */
  readonly #lookups = new Map<string, Promise<string | undefined>>();
  #serial = 0;
  /** The millisecond of the last key, and its text: V8 is slow to convert a number of that size. */
  #last = { ms: NaN, text: "" };

  constructor(claims: KeyClaims) {
    this.#claims = claims;
  }

  /**
   * Returns the claim once it is held, or undefined if the lock is taken and the request does not
   * wait.
   */
  take(request: QueueRequest, options: CallOptions): Promise<KeyClaim | undefined> {
    // Unlike a template, `join` makes a flat string, which is faster to check and to copy.
    const keyFor = (lease: LeaseId): ByteString =>
      [request.prefix + this.#timeText(), lease, sortable(++this.#serial)].join("-");
    const establish = (claim: KeyClaim): Promise<boolean> => this.#enter(request, claim);
    const obstacle = (): Obstacle => this.#obstacle(request);
    const { subject, ttlMs, outlastsExit, activity } = request;
    return this.#claims.make(
      { subject, ttlMs, outlastsExit, activity, keyFor, establish, obstacle },
      options,
    );
  }

  /** Returns the time of day as a key has it. */
  #timeText(): string {
    const ms = Math.floor(this.#claims.connection.platform.clock.wall());
    if (ms !== this.#last.ms) this.#last = { ms, text: sortable(ms) };
    return this.#last.text;
  }

  #obstacle(request: QueueRequest): Obstacle {
    const name = lineOf(request);
    const line = this.#lines.get(name);
    if (line === undefined) return { text: ": is a majority of the group running?" };
    if (line.some((place) => place.isHeld)) {
      return {
        text: ", which this process holds itself: locks are not re-entrant, so release it first",
      };
    }
    const remedy = "try again, or raise timeoutMs";
    const ownRevision = at(line, 0).claim.revision;
    const lookUp = async (): Promise<string | undefined> => {
      const reading =
        this.#lookups.get(name) ??
        this.#holdersOf(request, ownRevision).finally(() => this.#lookups.delete(name));
      this.#lookups.set(name, reading);
      const holders = await reading;
      return holders === undefined ? undefined : `, which is held by ${holders}: ${remedy}`;
    };
    return { text: `, which somebody else holds: ${remedy}`, lookUp };
  }

  /** Names the holders whose keys are older than `revision`. Returns undefined if none is left. */
  async #holdersOf(
    { prefix, holders }: QueueRequest,
    revision: Revision,
  ): Promise<string | undefined> {
    const { raw, platform } = this.#claims.connection;
    const request: RangeRequest = {
      createRevisionMax: revision - 1,
      sortBy: "createRevision",
      limit: holders,
      ...prefixRange(prefix),
    };
    const { entries } = await raw.range(request, { timeoutMs: partingMs });
    const places = entries.map((entry) => placeOf(platform, prefix, entry));
    return places.length === 0 ? undefined : holdersText(places, places.length);
  }

  async #enter(request: QueueRequest, claim: KeyClaim): Promise<boolean> {
    const { prefix, holders, note, waits } = request;
    const { key, end } = prefixRange(prefix);
    const { clock } = this.#claims.connection.platform;
    const isEmpty: Comparison = { key, end, target: "version", is: "=", operand: 0 };
    // Counting takes a second walk through the keys, which only a semaphore needs.
    const count = holders > 1 ? "also" : undefined;
    const askedMs = clock.now();
    const results = await claim.put(note.value, waits || holders > 1 ? [] : [isEmpty], [
      { kind: "range", key, end, descending: true, limit: 1, keysOnly: true, count },
    ]);
    if (results === undefined) return this.#retry(request, claim);
    const [ahead] = results;
    assert(ahead?.kind === "range", "the queue was read");
    const isFree = (ahead.count ?? ahead.entries.length) < holders;
    if (!isFree && !waits) return this.#retry(request, claim);
    const place: QueuePosition = { claim, isHeld: false };
    const isFirst = this.#lineUp(request, place);
    if (!isFree) {
      if (!isFirst) {
        await claim.scope.wait("its turn", new Promise<void>((wake) => (place.wake = wake)));
      }
      const last = at(ahead.entries, 0).key;
      await this.#advance(request, claim, last > claim.key ? last : claim.key);
    }
    place.isHeld = true;
    if (!isFree && clock.now() - askedMs >= notedWaitMs) {
      claim.amend(note.valueSince(Math.floor(clock.wall())));
    }
    return true;
  }

  /**
   * Declines a request that does not wait. But if keys of ended processes were in its way, this
   * deletes them and throws a transient error, so that the request is tried again.
   */
  async #retry(request: QueueRequest, { signal }: KeyClaim): Promise<false> {
    const { reaper } = this.#claims;
    if (!reaper.isAble) return false;
    const gone = await reaper.reap(await this.#headOf(request, signal), signal);
    if (gone.length === 0) return false;
    throw new RaftError("superseded", "a process that was in the way is gone");
  }

  async #headOf(
    { prefix, holders }: QueueRequest,
    signal: AbortSignalLike,
  ): Promise<readonly KeyValue[]> {
    const request = { limit: holders + headCount, ...prefixRange(prefix) };
    return (await this.#claims.connection.raw.range(request, { signal })).entries;
  }

  /**
   * Adds `place` to this store's line, and returns whether fewer than `holders` of that line are
   * ahead of it. If not, it is woken once that is so.
   */
  #lineUp(request: QueueRequest, place: QueuePosition): boolean {
    const name = lineOf(request);
    const line = this.#lines.get(name) ?? [];
    this.#lines.set(name, line);
    const aheadCount = line.findLastIndex(({ claim }) => claim.revision < place.claim.revision) + 1;
    if (aheadCount === line.length) line.push(place);
    else line.splice(aheadCount, 0, place);
    let isInLine = true;
    const leave = (): void => {
      if (!isInLine) return;
      isInLine = false;
      line.splice(line.indexOf(place), 1);
      line[request.holders - 1]?.wake?.();
      if (line.length === 0) this.#lines.delete(name);
    };
    place.claim.onGone = leave;
    return aheadCount < request.holders;
  }

  /**
   * Waits until fewer than `holders` keys are older than the key of `claim`. Neither that key nor an
   * older one sorts after `last`.
   */
  async #advance(queue: QueueRequest, claim: KeyClaim, last: ByteString): Promise<void> {
    const { connection, reaper } = this.#claims;
    const { prefix, holders } = queue;
    const { signal } = claim;
    const request: RangeRequest = {
      key: prefix,
      end: `${last}\0`,
      createRevisionMax: claim.revision,
      sortBy: "createRevision",
      descending: true,
      limit: holders + 1,
    };
    for (;;) {
      const { entries, revision } = await claim.scope.retry(
        () => connection.raw.range(request, { signal }),
        backoff,
      );
      if (entries[0]?.key !== claim.key) throw deletedError();
      if (entries.length <= holders) return;
      const keys = entries.map(({ key }) => key).toSorted();
      const span = { key: at(keys, 0), end: `${at(keys, holders)}\0` };
      const moved = changed(
        connection,
        signal,
        { ...span, from: revision + 1, only: "delete" },
        (change) => keys.includes(change.entry.key),
      );
      // The head of the queue is checked for ended processes too, since the waiters in between may
      // be on other machines and unable to see that.
      await reaper.during(moved, async (until) => [
        ...entries,
        ...(await this.#headOf(queue, until)),
      ]);
    }
  }
}

function lineOf({ prefix, holders }: QueueRequest): string {
  return `${prefix}${holders}`;
}

function sortable(count: number): string {
  return Math.floor(count).toString(36).padStart(9, "0");
}
