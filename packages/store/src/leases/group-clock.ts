import { expected, none, RaftError, type Term } from "@quorate/core";
import { retrying, type Scope } from "@quorate/runtime";
import { epochOf } from "../admin/restore.ts";
import type { Step } from "../format/command.ts";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { LeaseId } from "../model/keys.ts";
import { numberOfLease } from "../model/lease-id.ts";
import type { Clocks } from "./clocks.ts";
import type { KeyTimes } from "./key-times.ts";

/** After how many milliseconds a follower asks the leader for the time again, since clocks drift. */
const askEveryMs = 30_000;
/** How long to wait before asking again after a failure, in milliseconds. */
const retryMs = 20;
/** By how many milliseconds the time of day in the log may be off before it is corrected. */
const toleranceMs = 2000;

/** The dependencies of `GroupClock`. */
export interface GroupClockParts {
  readonly group: Group;
  readonly machine: StoreMachine;
  readonly times: KeyTimes;
  readonly clocks: Clocks;
}

/**
 * The clock by which implicit leases end. See docs/internals/store.md.
 *
 * Within a term it is the leader's monotonic clock plus an offset that never changes. A new leader
 * continues from the last reading in the log, and adds only the time that has certainly passed since.
 * So the clock never runs faster than those of the members, and no key ends early.
 *
 * A follower asks the leader for the time, but only in order to tell callers how long a key has left.
 *
 * A reading counts only in an entry of its own term, in its own group.
 */
export class GroupClock {
  readonly #parts: GroupClockParts;
  /** What to add to this member's clock. It is exact in `#ledIn`, and an estimate in `#heardIn`. */
  #offsetMs = 0;
  #ledIn: Term = none;
  #heardIn: Term = none;
  #askedAt = -Infinity;
  #asking: Promise<void> | undefined;
  /** Counts the calls of `reset`, so that work can tell whether it began before the last. */
  #resetCount = 0;

  constructor(parts: GroupClockParts) {
    this.#parts = parts;
  }

  /** Whether this member leads, and has set the clock in its term. */
  get isSet(): boolean {
    return this.#ledIn !== none && this.#ledIn === this.#parts.group.ledTerm;
  }

  /** Forgets the time. Call this when the replica is replaced, since its terms may occur again. */
  reset(): void {
    this.#ledIn = this.#heardIn = none;
    this.#resetCount += 1;
  }

  /** Sets the clock for the term in which this member leads. A bump that is due must come first. */
  async set(): Promise<void> {
    const { group, clocks, times } = this.#parts;
    const [term, resetCount] = [group.ledTerm, this.#resetCount];
    // No reading of an earlier leader can follow, and no snapshot is about to replace the last one.
    await group.catchUp();
    await clocks.read();
    if (term !== group.ledTerm || resetCount !== this.#resetCount) return;
    const { reading, undated } = times;
    // A reading is rounded up, so the clock had certainly reached only the millisecond before it.
    this.#offsetMs =
      reading === undefined
        ? -Math.floor(Math.min(group.clock.now(), undated[0]?.at ?? Infinity))
        : Math.floor(reading.checkpoint.ageMs - 1 - clocks.latestFor(reading));
    this.#ledIn = term;
    this.#heardIn = none;
  }

  /** Converts a time of this member's clock. The clock must be set. */
  timeAt(now: number): number {
    return Math.max(0, now + this.#offsetMs);
  }

  /** Converts a time of the group's clock to one of this member's. The clock must be set. */
  momentOf(timeMs: number): number {
    return timeMs - this.#offsetMs;
  }

  /**
   * Returns a step with the present time, or undefined if this member cannot tell it without waiting.
   * The leases that later steps of the same command begin count from that time.
   */
  reading(): Step | undefined {
    const { group, machine, clocks } = this.#parts;
    if (!this.isSet || !clocks.isAtHand()) return undefined;
    const checkpoint = { ageMs: Math.ceil(this.timeAt(group.clock.now())), ...clocks.stamp() };
    return { kind: "clock", term: this.#ledIn, epoch: epochOf(machine.admin), checkpoint };
  }

  /**
   * Whether the last reading in the log would mislead a later leader, because the time of day was
   * wrong when it was made, or has jumped since. The clock must be set.
   */
  get isMisdated(): boolean {
    const { clocks, times } = this.#parts;
    const checkpoint = times.reading?.checkpoint;
    if (checkpoint === undefined) return false;
    return Math.abs(clocks.byWall(checkpoint) - this.momentOf(checkpoint.ageMs)) > toleranceMs;
  }

  /** Returns this member's answer to the question `time`. */
  answer(): number[] {
    return this.isSet ? [Math.floor(this.timeAt(this.#parts.group.clock.now()))] : [];
  }

  /**
   * Returns about how many milliseconds the implicit lease `id` has left, or undefined if this member
   * cannot tell at once. A lease that it has yet to apply is taken to have all of `ttlMs`.
   */
  leftMs(id: LeaseId, ttlMs?: number): number | undefined {
    const { group, machine, times } = this.#parts;
    const lease = machine.implicit.get(id);
    if (lease === undefined) {
      const isAhead = machine.format > 3 && numberOfLease(id) > machine.implicit.lastNumber;
      return isAhead && !machine.hasGranted(id) ? ttlMs : undefined;
    }
    const now = group.clock.now();
    const isKnown = this.#isKnown(now);
    if (lease.endsAt !== Infinity && !isKnown) return undefined;
    const endsAt =
      lease.endsAt === Infinity
        ? (times.begunAt(lease.number) ?? now) + lease.ttlMs
        : this.momentOf(lease.endsAt);
    return Math.min(lease.ttlMs, Math.max(0, Math.ceil(endsAt - now)));
  }

  /** What to add to a time of the group's clock to get this member's time of day, if it can tell at once. */
  wallOffsetMs(): number | undefined {
    const { clock } = this.#parts.group;
    const now = clock.now();
    return this.#isKnown(now) ? clock.wall() - (now + this.#offsetMs) : undefined;
  }

  /** Waits until `leftMs` can tell, unless the lease has ended or is no longer an implicit one. */
  async untilKnown(id: LeaseId, scope: Scope): Promise<void> {
    const { group, machine } = this.#parts;
    const what = "a leader: is a majority of the group running?";
    while (machine.implicit.has(id) && this.leftMs(id) === undefined) {
      if (group.end !== undefined) throw group.end;
      await scope.wait(what, this.#asking ?? group.sleep(retryMs, retrying));
    }
  }

  /** Whether this member knows the time. A follower asks for it in the background when that is due. */
  #isKnown(now: number): boolean {
    const { node } = this.#parts.group;
    if (node.role === "leader") return this.isSet;
    const isKnown = this.#heardIn !== none && this.#heardIn === node.term;
    const isDue = now - this.#askedAt >= (isKnown ? askEveryMs : retryMs);
    if (isDue && node.leader !== none && this.#asking === undefined) {
      this.#askedAt = now;
      this.#asking = this.#ask().finally(() => (this.#asking = undefined));
    }
    return isKnown;
  }

  async #ask(): Promise<void> {
    const { group } = this.#parts;
    const { leader, term } = group.node;
    const resetCount = this.#resetCount;
    const question = { kind: "time", ids: [] } as const;
    const answer = await group.ask(leader, question, group.timeoutMs / 4).catch(expected);
    const timeMs = answer instanceof RaftError ? undefined : answer[0];
    if (timeMs === undefined || term !== group.node.term || resetCount !== this.#resetCount) return;
    this.#offsetMs = timeMs - group.clock.now();
    this.#heardIn = term;
    this.#ledIn = none;
  }
}
