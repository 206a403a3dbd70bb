import type { Clock } from "@quorate/runtime";
import {
  type ByteString,
  endOfKeys,
  isInRange,
  type LeaseId,
  noLease,
  type Operation,
  type Revision,
} from "@quorate/store";

/** Of how many keys a process keeps a tally. */
export const tallyCountMax = 50_000;
/** In the last milliseconds of a window, the group decides, since only it knows the exact end. */
export const edgeMs = 20;
/** For how long a process refuses calls by itself, before it asks whether the window has been reset. */
const refusingMs = 1000;

type Times = Pick<Clock, "now" | "wall">;

/** What a read or a write has shown of a counter. */
export interface Reading {
  readonly revision: Revision;
  /** Undefined if the key is not the window of a rate limit. */
  readonly value: number | undefined;
  readonly lease: LeaseId;
  /** How long the window has left. A local read, which may be stale, never says. */
  readonly leftMs?: number | undefined;
}

/** What one process knows of the counter of a key, and what it has allowed beyond that. */
export class Tally {
  readonly key: ByteString;
  /** The length of the window, and how many calls it tolerates above its limit. */
  windowMs = 0;
  excess = 0;

  /** The count at `revision`, if it is known. */
  value: number | undefined;
  revision: Revision = 0;
  /** The revision of this process's last other write to the key, such as a reset. */
  changedAt: Revision = 0;
  /** When the window ends. Unless `isEndKnown`, this is the latest time at which it may. */
  endMs = 0;
  isEndKnown = false;

  /** The cost of the allowed calls that have not been sent to the group, and of those on their way. */
  unsent = 0;
  sending = 0;
  /** Within how many milliseconds the outbox has been asked to send `unsent`. */
  delayMs: number | undefined;
  /** Resolves once all that has been sent is answered. */
  sent: Promise<unknown> | undefined;
  /** Whether another write waits for `sent`. A count that fails must then not be sent again after it. */
  isAwaited = false;
  /** How many calls wait for a reading. */
  callCount = 0;

  #lease: LeaseId = noLease;
  /** Until when `value` is recent enough to refuse a call, by the monotonic clock and by the time of day. */
  #refusesUntilMs = 0;
  #refusesUntilWallMs = 0;
  /** The cost of the calls that the group may never count, and until when their window may last. */
  #lost = 0;
  #lostUntilMs = 0;

  constructor(key: ByteString) {
    this.key = key;
  }

  /** The cost of the allowed calls that the group is not known to have counted. The share limits it. */
  uncounted(nowMs: number): number {
    return this.unsent + this.sending + (nowMs < this.#lostUntilMs ? this.#lost : 0);
  }

  /** Whether `value` may still refuse calls. Only the time of day shows that a machine was suspended. */
  mayRefuse(clock: Times): boolean {
    return clock.now() < this.#refusesUntilMs && clock.wall() < this.#refusesUntilWallMs;
  }

  /** Gives up on reporting calls. They use up the share for as long as their window may last. */
  lose(cost: number, nowMs: number): void {
    this.#lost = cost + (nowMs < this.#lostUntilMs ? this.#lost : 0);
    this.#lostUntilMs = nowMs + Math.ceil(1.1 * this.windowMs);
  }

  /** Takes in a reading that was asked for at `askedMs`, unless a later one has overtaken it. */
  learn({ revision, value, lease, leftMs }: Reading, askedMs: number, clock: Times): void {
    if (revision < this.revision) return;
    const nowMs = clock.now();
    if (leftMs !== undefined) {
      this.endMs = nowMs + leftMs;
      this.isEndKnown = true;
    } else if (lease !== this.#lease || !this.isEndKnown) {
      this.endMs = nowMs + this.windowMs;
      this.isEndKnown = false;
    }
    this.#refusesUntilMs = askedMs + Math.min(refusingMs, (leftMs ?? 0) - edgeMs);
    this.#refusesUntilWallMs = clock.wall() + this.#refusesUntilMs - nowMs;
    this.revision = revision;
    this.value = value;
    this.#lease = lease;
  }
}

/** The tallies of one process. Those that only save a read are forgotten when there are too many. */
export class Tallies {
  /**
   * The latest revision that any answer has had. A local read waits for it, and so shows all that a
   * forgotten tally had known.
   */
  revision: Revision = 0;
  readonly #byKey = new Map<ByteString, Tally>();
  /** No tally has a key outside these two, which spares most deletions of a range a search. */
  #firstKey: ByteString = endOfKeys;
  #lastKey: ByteString = "";
  #crowdedUntilMs = -Infinity;

  get(key: ByteString): Tally | undefined {
    return this.#byKey.get(key);
  }

  /** Returns a new tally, or undefined if there is no room. */
  add(key: ByteString, nowMs: number): Tally | undefined {
    if (this.#byKey.size >= tallyCountMax && nowMs >= this.#crowdedUntilMs) {
      this.#forgetOldest(nowMs);
    }
    if (this.#byKey.size >= tallyCountMax) return undefined;
    const tally = new Tally(key);
    this.#byKey.set(key, tally);
    if (key < this.#firstKey) this.#firstKey = key;
    if (key > this.#lastKey) this.#lastKey = key;
    return tally;
  }

  reach(revision: Revision): void {
    this.revision = Math.max(this.revision, revision);
  }

  /** The tallies of the keys that `operation` may put or delete. */
  changedBy(operation: Operation): Tally[] {
    if (operation.kind === "range") return [];
    if (operation.kind === "transaction") {
      return [...operation.success, ...operation.failure].flatMap((inner) => this.changedBy(inner));
    }
    if (operation.kind === "delete" && operation.end !== undefined) {
      if (operation.end <= this.#firstKey || operation.key > this.#lastKey) return [];
      return [...this.#byKey.values()].filter(({ key }) => isInRange(operation, key));
    }
    const tally = this.#byKey.get(operation.key);
    return tally === undefined ? [] : [tally];
  }

  /** The largest fraction of any key's tolerance that is taken by calls which the group has not counted. */
  usedFraction(nowMs: number): number {
    let fraction = 0;
    for (const tally of this.#byKey.values()) {
      const uncounted = tally.uncounted(nowMs);
      if (uncounted > 0) fraction = Math.max(fraction, uncounted / tally.excess);
    }
    return fraction;
  }

  #forgetOldest(nowMs: number): void {
    for (const tally of this.#byKey.values()) {
      if (tally.callCount === 0 && tally.uncounted(nowMs) === 0) this.#byKey.delete(tally.key);
      if (this.#byKey.size <= 0.9 * tallyCountMax) return;
    }
    // Nearly all tallies are needed, and searching them again for every call would be slow.
    this.#crowdedUntilMs = nowMs + 1000;
  }
}
