import { at, RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  assertKind,
  type ByteString,
  type Comparison,
  type LeaseId,
  prefixRange,
  type RangeRequest,
  type Revision,
} from "@quorate/store";
import { partingMs } from "../front/lease.ts";
import { type KeyClaim, deletedError } from "./claim.ts";
import type { ClaimRequest, KeyClaims, Obstacle } from "./claims.ts";
import { holdersText, type OwnNote, placeOf } from "./places.ts";
import { headOf, type Queue, QueueWindow, type Waiter } from "./queue-window.ts";
import { backoff } from "./waits.ts";

/**
 * A holder that has waited for at least this many milliseconds records when it got the lock. For
 * the others, the time in the key is close enough.
 */
const notedWaitMs = 1000;

/** A request to be among the first `holders` of the keys with `prefix`. */
export interface QueueRequest
  extends Queue, Pick<ClaimRequest, "subject" | "ttlMs" | "outlastsExit" | "activity"> {
  readonly note: OwnNote;
  readonly waits: boolean;
}

interface Turn extends Waiter {
  /** Lets the waiter in. `isFromRead` says whether a read has just found its key. */
  admit(isFromRead: boolean): void;
  fail(error: unknown): void;
}

interface QueuePosition {
  readonly claim: KeyClaim;
  isHeld: boolean;
  /** Is present while the request waits. */
  turn: Turn | undefined;
}

/** The requests of one store in one queue, oldest first, and the window of the first that waits. */
interface Line {
  readonly places: QueuePosition[];
  window: QueueWindow | undefined;
}

/**
 * Fair queues of keys, ordered by the revision of their creation. The oldest `holders` keys of a
 * queue hold the lock. If the lock is not free when a request has put its key, the request waits in
 * the line of its store. The whole line shares one `QueueWindow`, which tells when fewer than `holders`
 * keys are older than that of the first waiter. So a release wakes one waiter, however many there are.
 * While enough requests of the same store are ahead to keep that waiter out, the line needs no window.
 *
 * Keys begin with the wall time, so that a waiter need not read the keys behind it. A wrong clock
 * makes that read longer, but never changes the order.
 *
 * The keys of a lock are those under `_quorate/locks/NAME/`. Any other key that somebody puts there blocks
 * the lock like a holder, and is listed as one.
 */
export class Queues {
  readonly #claims: KeyClaims;
  readonly #lines = new Map<string, Line>();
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
    const places = this.#lines.get(name)?.places;
    if (places === undefined) return { text: ": is a majority of the group running?" };
    if (places.some((place) => place.isHeld)) {
      return {
        text: ", which this process holds itself: locks are not re-entrant, so release it first",
      };
    }
    const remedy = "try again, or raise timeoutMs";
    const ownRevision = at(places, 0).claim.revision;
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
    assertKind(ahead, "range");
    const isFree = (ahead.count ?? ahead.entries.length) < holders;
    if (!isFree && !waits) return this.#retry(request, claim);
    const place: QueuePosition = { claim, isHeld: false, turn: undefined };
    const line = this.#lineUp(request, place);
    if (!isFree) await this.#awaitTurn(request, line, place, at(ahead.entries, 0).key);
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
    const gone = await reaper.reap(await headOf(this.#claims, request, signal), signal);
    if (gone.length === 0) return false;
    throw new RaftError("superseded", "a process that was in the way is gone");
  }

  /** Keeps `place` in this store's line until its claim is gone, and returns that line. */
  #lineUp(queue: Queue, place: QueuePosition): Line {
    const name = lineOf(queue);
    const line = this.#lines.get(name) ?? { places: [], window: undefined };
    this.#lines.set(name, line);
    const { places } = line;
    const aheadCount =
      places.findLastIndex(({ claim }) => claim.revision < place.claim.revision) + 1;
    if (aheadCount === places.length) places.push(place);
    else places.splice(aheadCount, 0, place);
    let isInLine = true;
    place.claim.onGone = (): void => {
      if (!isInLine) return;
      isInLine = false;
      places.splice(places.indexOf(place), 1);
      if (places.length === 0) this.#lines.delete(name);
      if (places.length > 0 || line.window !== undefined) this.#advance(queue, line);
    };
    return line;
  }

  /** Waits until fewer than `holders` keys are older than that of `place`. None of them sorts after `last`. */
  async #awaitTurn(
    queue: Queue,
    line: Line,
    place: QueuePosition,
    last: ByteString,
  ): Promise<void> {
    const { claim } = place;
    const { key, scope, signal } = claim;
    const end = `${last > key ? last : key}\0`;
    const turn = new Promise<boolean>((admit, fail) => (place.turn = { claim, end, admit, fail }));
    this.#advance(queue, line);
    if (await scope.wait("its turn", turn)) return;
    // A watch may lag, so it cannot show that the waiter still has its own key.
    const { raw } = this.#claims.connection;
    const { entries } = await scope.retry(() => raw.range({ key }, { signal }), backoff);
    if (entries.length === 0) throw deletedError();
  }

  /**
   * Admits the waiters of `line` whose turn has come, and gives the next one a window. It must be called after
   * each change of the line or of its window.
   */
  #advance(queue: Queue, line: Line, isFromRead = false): void {
    const { places } = line;
    for (const [aheadCount, place] of places.entries()) {
      const { claim, turn } = place;
      if (turn === undefined) continue;
      const isAdmitted = line.window?.admits(claim);
      if (isAdmitted === false) return;
      if (isAdmitted) {
        place.turn = undefined;
        turn.admit(isFromRead);
        continue;
      }
      if (aheadCount >= queue.holders) break;
      line.window?.close();
      line.window = new QueueWindow(this.#claims, queue, turn);
      const last = places.findLast((one) => one.turn)?.turn ?? turn;
      const onChange = (isRead: boolean): void => this.#advance(queue, line, isRead);
      void line.window
        .follow(last, onChange)
        .catch((error: unknown) => {
          place.turn = undefined;
          turn.fail(error);
        })
        .then(() => onChange(false));
      return;
    }
    line.window?.close();
    line.window = undefined;
  }
}

function lineOf({ prefix, holders }: Queue): string {
  return `${prefix}${holders}`;
}

function sortable(count: number): string {
  return Math.floor(count).toString(36).padStart(9, "0");
}
