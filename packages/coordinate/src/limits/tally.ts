import {
  type ByteString,
  type LeaseId,
  noLease,
  type Revision,
  type TableReading,
} from "@quorate/store";
import type { LimitKind } from "./division.ts";
import { type Moment, msBetween } from "./moment.ts";

/** In the last milliseconds of a window, the group decides, since only it knows the exact end. */
const edgeMs = 20;
/** How old a count may be that refuses a call, in milliseconds. The window may have been reset since. */
const refusingMs = 1000;
/** A count that allows calls may be as old as this, in milliseconds, or as a tenth of its window. */
const allowingMs = 6000;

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
  /** The length of the window, how many calls it tolerates above its limit, and the kind of that limit. */
  windowMs = 0;
  excess = 0;
  kind: LimitKind = 0;

  /** The count at `revision`, if it is known. */
  value: number | undefined;
  revision: Revision = 0;
  /** No count from before this revision is used: this process may have written the key then. */
  changedAt: Revision;
  /** When the window ends. Unless `isEndKnown`, the window is taken to have just begun. */
  endMs = 0;
  isEndKnown = false;

  /** The cost of the allowed calls that have not been sent to the group, and of those on their way. */
  unsent = 0;
  sending = 0;
  /** When the first of the calls in `unsent` was made. */
  unsentSinceMs = 0;
  /** Within how many milliseconds the sender has been asked to send `unsent`. */
  delayMs: number | undefined;
  /** Resolves once all that has been sent is answered. */
  sent: Promise<unknown> | undefined;
  /** Whether another write waits for `sent`. A count that fails must then not be sent again after it. */
  isAwaited = false;
  /** How many calls wait for a reading. */
  callCount = 0;

  #lease: LeaseId = noLease;
  #usableUntilMs = 0;
  /** The group's last answer for this key. */
  #told: { readonly value: number; readonly leftMs: number; readonly asked: Moment } | undefined;
  /** The cost of the calls that the group may never count, and until when their window may last. */
  #lost = 0;
  #lostUntilMs = 0;

  constructor(key: ByteString, changedAt: Revision = 0) {
    this.key = key;
    this.changedAt = changedAt;
  }

  /** The cost of the allowed calls that the group is not known to have counted. The share limits it. */
  uncounted(nowMs: number): number {
    return this.unsent + this.sending + (nowMs < this.#lostUntilMs ? this.#lost : 0);
  }

  /** Whether `value` may decide a call, for a share that last grew at `grownAt`. */
  isCurrent(grownAt: Revision, nowMs: number): boolean {
    const { revision } = this;
    return revision >= grownAt && revision >= this.changedAt && nowMs < this.#usableUntilMs;
  }

  /**
   * Whether a `value` above `valueMax` may refuse a call. The group itself must have said that the window is so
   * full. Either that answer is recent, or `value` has all that was counted until the recent moment `seen`.
   */
  mayRefuse(valueMax: number, seen: Moment, now: Moment): boolean {
    const told = this.#told;
    if (told === undefined || told.value <= valueMax) return false;
    const ageMs = msBetween(told.asked, now);
    return ageMs < told.leftMs - edgeMs && Math.min(ageMs, msBetween(seen, now)) < refusingMs;
  }

  /** Gives up on reporting calls. They use up the share for as long as their window may last. */
  lose(cost: number, nowMs: number): void {
    this.#lost = cost + (nowMs < this.#lostUntilMs ? this.#lost : 0);
    this.#lostUntilMs = nowMs + Math.ceil(1.1 * this.windowMs);
  }

  /** Takes in the answer to a call that was made at `asked`. A count from a later revision stays. */
  learn({ revision, value, lease, leftMs }: Reading, asked: Moment, nowMs: number): void {
    if (value !== undefined && leftMs !== undefined) this.#told = { value, leftMs, asked };
    if (revision < this.revision) return;
    const isSameWindow = this.isEndKnown && lease !== noLease && lease === this.#lease;
    this.#set(revision, value, leftMs ?? (isSameWindow ? this.endMs - nowMs : Infinity), nowMs);
    // Only the group can say when a window ends that another process has begun.
    if (!this.isEndKnown && lease !== noLease) this.#usableUntilMs = 0;
    this.#lease = lease;
  }

  /** Takes in what the member's table shows. Returns false if that is of no use. */
  see({ revision, value, endWallMs }: TableReading, { nowMs, wallMs }: Moment): boolean {
    // The table may or may not have the calls that are on their way. After an error, the group is asked.
    const hasFailed = this.value === undefined && this.revision > 0;
    if (revision < this.revision || this.sending > 0 || hasFailed) return false;
    const knownMs = this.isEndKnown && value !== 0 ? this.endMs - nowMs : 0;
    // The time of day may have been set back since the member has last written it to the table.
    let leftMs = Math.min(endWallMs - wallMs, Math.max(knownMs, this.windowMs));
    if (endWallMs === Infinity) leftMs = knownMs > 0 ? knownMs : Infinity;
    this.#set(revision, value, leftMs, nowMs);
    return true;
  }

  #set(revision: Revision, value: number | undefined, leftMs: number, nowMs: number): void {
    const { windowMs } = this;
    this.revision = revision;
    this.value = value;
    this.isEndKnown = leftMs !== Infinity;
    this.endMs = nowMs + (this.isEndKnown ? leftMs : windowMs);
    this.#usableUntilMs = Math.min(
      this.endMs - edgeMs,
      nowMs + Math.max(allowingMs, windowMs / 10),
    );
  }
}
