import { none, quorum, type Term } from "@quorate/core";
import type { LeaseId } from "@quorate/store";
import { missBound } from "../../../../src/engine/patience.ts";
import { Violation } from "../../../../src/checking/checker.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import type { Step } from "../../../../src/whole/store/model/reference-store.ts";
import type { State } from "../../../../src/whole/store/model/state.ts";
import { type Conditions, recoveryMs } from "./conditions.ts";
import { follows, LeadershipTracker, type MemberState, type WorkingLeader } from "./leadership.ts";

/** Clocks count whole microseconds, and the log has whole milliseconds. */
const roundingMs = 1;

/** How long a working leader may take to end what is due, besides the time of its writes. */
const momentMs = 1000;

/** How much time a new leader may fail to count, since it waits for the clocks of absent voters. */
const handoverMs = 200;

/** For how long a leader uses the times of day that the voters have told it. */
const clocksKeptMs = 10_000;

/** A key that was put with a time to live. */
interface TimedKey {
  readonly ttlMs: number;
  readonly calledMs: number;
  /** By how much the times of day may have shortened its life. */
  earlyMsMax: number;
  /** When its time to live has certainly passed by the clock of its group. */
  dueMs: number;
}

/** A lease that is held, or was. */
interface TimedLease {
  /** The latest time from which the group may count its time to live. */
  startMs: number;
  /** For how long the service has been without an outage since the last renewal. */
  workedMs: number;
  /** Undefined once no renewal without an answer can arrive at a leader. */
  unanswered: Unanswered | undefined;
}

/** The renewals of a lease that have had no answer. */
interface Unanswered {
  /** The processes whose members were given one. */
  readonly names: Set<string>;
  /** The latest time at which such a member sends it on. */
  sentMs: number;
}

/** A time in which the monotonic clocks of some processes stood still. */
interface Suspension {
  readonly names: readonly string[];
  readonly fromMs: number;
  readonly ms: number;
  /** The keys and leases that it has delayed already. */
  readonly delayed: Set<TimedKey | TimedLease>;
}

/**
 * I20 and L5 across restarts: keys and leases end neither early nor late, with the exceptions that
 * docs/guides/store.md lists under "How exact expiry is".
 */
export class ExpiryChecker {
  readonly #conditions: Conditions;
  readonly #leadership = new LeadershipTracker();
  readonly #keys = new Map<string, TimedKey>();
  readonly #leases = new Map<LeaseId, TimedLease>();
  readonly #promisedUntilMs = new Map<LeaseId, number>();
  readonly #expiredMs = new Map<LeaseId, number>();
  readonly #suspensions: Suspension[] = [];
  /** The newest leader, and whether it has had the time to set the group's clock. */
  #leader = { term: none, name: "", fromMs: -Infinity, isSettled: true };
  /** The last reading of the group's clock in the log. */
  #reading = { term: none, atMs: 0 };
  /** When the voters with the right time of day were last too few to outvote a wrong one. */
  #outvotedMs = -Infinity;
  #checkedMs = 0;

  constructor(conditions: Conditions) {
    this.#conditions = conditions;
  }

  /** A put with `ttlMs` is acknowledged. Nobody else writes its key. */
  put(key: string, calledMs: number, ttlMs: number): void {
    const timed = { ttlMs, calledMs, earlyMsMax: 0, dueMs: this.#conditions.now() + ttlMs };
    this.#keys.set(key, timed);
    if (this.#leader.fromMs < calledMs) return;
    this.#handOver(timed);
    if (this.#conditions.hadWrongTime(calledMs - clocksKeptMs)) timed.earlyMsMax = Infinity;
  }

  /** The process `name` leads in `term`. */
  led(name: string, term: Term): void {
    if (term <= this.#leader.term) return;
    this.#leader = { term, name, fromMs: this.#conditions.now(), isSettled: false };
    for (const timed of this.#keys.values()) this.#handOver(timed);
  }

  /** The machines of the processes `names` are suspended for the next `ms`. */
  suspended(names: readonly string[], ms: number): void {
    this.#suspensions.push({ names, ms, fromMs: this.#conditions.now(), delayed: new Set() });
  }

  /** A renewal was given to the member of the process `name`, or has ended there without a promise. */
  asked(id: LeaseId, name: string): void {
    const nowMs = this.#conditions.now();
    const names = new Set(this.#leases.get(id)?.unanswered?.names).add(name);
    this.#leases.set(id, { startMs: nowMs, workedMs: 0, unanswered: { names, sentMs: nowMs } });
  }

  /** A holder was given its lease, or a renewal of it. */
  promised(id: LeaseId, untilMs: number): void {
    this.#promisedUntilMs.set(id, Math.max(untilMs, this.#promisedUntilMs.get(id) ?? 0));
    this.#leases.set(id, { startMs: this.#conditions.now(), workedMs: 0, unanswered: undefined });
    this.#checkPromise(id);
  }

  stepped({ command, before, state }: Step): void {
    if (state === before) return;
    const nowMs = this.#conditions.now();
    if (command.kind === "clock") {
      if (command.term !== this.#reading.term) this.#allowForNewLeader(before);
      this.#reading = { term: command.term, atMs: nowMs };
    }
    if (command.kind === "expire") {
      this.#expiredMs.set(command.id, nowMs);
      this.#checkPromise(command.id);
    } else if (command.kind !== "expire-keys") return;
    for (const { key } of before.keys.filter((one) => !state.keys.includes(one))) {
      const timed = this.#keys.get(key);
      if (timed === undefined) continue;
      const earlyMs = timed.calledMs + timed.ttlMs - nowMs;
      if (earlyMs > roundingMs + timed.earlyMsMax) {
        throw new Violation("I20", `${key} expires ${earlyMs} ms early`);
      }
    }
  }

  /** Call this about ten times a second, with all running members of the group. */
  check(state: State, members: readonly MemberState[]): void {
    const conditions = this.#conditions;
    const nowMs = conditions.now();
    const leader = this.#leadership.review(members, nowMs);
    this.#reviewClocks(members);
    this.#allowForNewLeader(state);
    this.#allowForSuspensions();
    this.#leader.isSettled ||= this.#hasHadTime(leader, this.#leader.fromMs);
    // Outside outages, a group that finds no working leader is not exempt either.
    const mustWork = nowMs >= conditions.outageEndMs + recoveryMs;
    const slackMs = recoveryMs + 10 * conditions.callMs;
    for (const { key } of state.keys) {
      const dueMs = this.#keys.get(key)?.dueMs ?? Infinity;
      if (this.#hasHadTime(leader, dueMs) || (mustWork && nowMs > dueMs + slackMs)) {
        missEnd(key, nowMs - dueMs, slackMs);
      }
    }
    const isBlocked = members.some((one) => one.status.role === "leader" && !one.isWorking);
    for (const { id, ttlMs } of state.leases) {
      const timed = this.#leases.get(id);
      if (timed === undefined) continue;
      // A duplicate of a renewal may wait at a blocked leader, and counts from when that leader wakes.
      if (isBlocked && timed.startMs >= this.#checkedMs) timed.startMs = nowMs;
      const { unanswered } = timed;
      if (unanswered !== undefined) {
        timed.startMs = nowMs;
        // A blocked member that has a renewal sends it once it has woken and found the leader.
        if (members.some((one) => one.isBlocked && unanswered.names.has(one.name))) {
          unanswered.sentMs = nowMs + recoveryMs;
        }
        if (this.#hasHadTime(leader, unanswered.sentMs)) timed.unanswered = undefined;
      }
      timed.startMs = Math.max(timed.startMs, leader?.remembersFromMs ?? 0);
      const dueMs = timed.startMs + ttlMs;
      if (this.#hasHadTime(leader, dueMs)) missEnd(`lease ${id}`, nowMs - dueMs, slackMs);
      // However often the group forgets its renewals, checkpoints keep half of the time that has passed.
      if (timed.workedMs > 2 * (ttlMs + slackMs)) {
        missEnd(`lease ${id}`, timed.workedMs - ttlMs, ttlMs + 2 * slackMs);
      }
      if (mustWork) timed.workedMs += nowMs - this.#checkedMs;
    }
    this.#checkedMs = nowMs;
  }

  /** Whether `leader` has worked for long enough to do what was due at `dueMs`. */
  #hasHadTime(leader: WorkingLeader | undefined, dueMs: number): boolean {
    if (leader === undefined) return false;
    const conditions = this.#conditions;
    const fromMs = Math.max(leader.sinceMs, dueMs + conditions.driftMs);
    return conditions.now() - fromMs > momentMs + 10 * conditions.callMsSince(fromMs);
  }

  /** A new leader measures the age of a key between the times of day of two machines. */
  #handOver(timed: TimedKey): void {
    const conditions = this.#conditions;
    timed.earlyMsMax = Math.max(timed.earlyMsMax, 2 * conditions.skewMs);
    if (timed.dueMs < this.#reading.atMs) return;
    timed.dueMs += 2 * conditions.skewMs + handoverMs + 2 * conditions.callMsSince(timed.calledMs);
  }

  /** Notes what keeps the leader from learning the time of day of a majority. */
  #reviewClocks(members: readonly MemberState[]): void {
    const nowMs = this.#conditions.now();
    const { name, term, isSettled } = this.#leader;
    const leader = members.find((one) => one.name === name && one.status.role === "leader");
    if (leader === undefined) return;
    const countMin = quorum(leader.status.confState.voters.length);
    const answering = members.filter((one) => follows(one, leader));
    const right = answering.filter(({ hasRightTime }) => hasRightTime);
    if (right.length < Math.min(countMin, answering.length)) this.#outvotedMs = nowMs;
    // A new leader cannot count the time for which it waits for the voters' answers.
    const isWaiting = !leader.isWorking || answering.length < countMin;
    if (isSettled || this.#reading.term === term || !isWaiting) return;
    for (const timed of this.#keys.values()) timed.dueMs += nowMs - this.#checkedMs;
  }

  /** Keys may start again with a new leader that cannot know their age. */
  #allowForNewLeader({ keys, implicit }: State): void {
    if (this.#leader.isSettled || this.#reading.term === this.#leader.term) return;
    const fromMs = this.#reading.atMs - clocksKeptMs;
    const isTimeWrong = this.#conditions.hadWrongTime(fromMs);
    for (const { key, lease } of keys) {
      const timed = this.#keys.get(key);
      if (timed === undefined) continue;
      if (isTimeWrong) timed.earlyMsMax = Infinity;
      const isUndated = implicit.find((one) => one.lease.id === lease)?.endsAt === Infinity;
      if (isTimeWrong || this.#outvotedMs >= fromMs || isUndated) {
        timed.dueMs = Math.max(timed.dueMs, this.#conditions.now() + timed.ttlMs);
      }
    }
  }

  /** A suspension delays what was there before it, once a process that has woken from it leads. */
  #allowForSuspensions(): void {
    for (const { names, fromMs, ms, delayed } of this.#suspensions) {
      const wokeMs = fromMs + ms;
      if (!names.includes(this.#leader.name) || this.#conditions.now() < wokeMs) continue;
      for (const timed of this.#keys.values()) {
        if (timed.calledMs < wokeMs && !delayed.has(timed)) timed.dueMs += ms;
        delayed.add(timed);
      }
      for (const timed of this.#leases.values()) {
        if (timed.startMs < wokeMs && !delayed.has(timed)) timed.startMs += ms;
        delayed.add(timed);
      }
    }
  }

  #checkPromise(id: LeaseId): void {
    const earlyMs = (this.#promisedUntilMs.get(id) ?? 0) - (this.#expiredMs.get(id) ?? Infinity);
    if (earlyMs > roundingMs) throw new Violation("I20", `lease ${id} expires ${earlyMs} ms early`);
  }
}

function missEnd(what: string, lateMs: number, boundMs: number): void {
  const text = `${what} is ${Math.round(lateMs)} ms late`;
  missBound(() => new WholeLivenessFailure("lease-not-ended", text), lateMs, boundMs);
}
