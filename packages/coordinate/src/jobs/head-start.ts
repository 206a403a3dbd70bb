import type { Revision } from "@quorate/store";
import { countSinceFailure, historyWith } from "./history.ts";
import type { JobMove } from "./moves.ts";
import { type JobState, never, type SeenHeartbeat, type SlotClaim } from "./records.ts";
import type { RollCall } from "./roll-call.ts";
import type { JobSettings } from "./settings.ts";

/** The head start, in milliseconds. It exceeds the usual differences between clocks and between round trips. */
const headStartMs = 500;
/** How long before a claim is due the others are asked, and for how long their answers count. */
const askMs = 500;
const answeredMs = 750;
/** How long an answer may take, in milliseconds, besides twice the time that the question took. */
const answerMs = 50;

/** What a process knows when it decides whom to wait for. */
export interface Contest {
  readonly state: JobState;
  readonly own: SeenHeartbeat;
  /** The other processes that may claim. */
  readonly others: readonly SeenHeartbeat[];
  readonly rollCall: RollCall;
  readonly revision: Revision;
  /** The monotonic clock and the wall clock. */
  readonly now: number;
  readonly time: number;
}

/**
 * Lets the other processes claim first after a run of this process has failed. The cause may lie in this
 * process, and the process that has won one claim usually wins the next one too.
 *
 * The process whose failure is the oldest does not wait. So a job that fails everywhere is not delayed.
 *
 * The heartbeat of a crashed process remains until its lease expires. So the others are asked shortly before
 * a claim is due, and only one that answers gets the head start. A claim that is due without notice, such
 * as that of a manual run, waits for as long as an answer takes.
 */
export class HeadStart {
  /** When to decide again at the latest, by the monotonic clock. */
  wakeAt: number = Infinity;
  readonly #job: JobSettings;
  /** The processes that have a better record than this one. */
  #better: readonly SeenHeartbeat[] = [];
  /** The latest question, when it was asked, and until when answers are awaited once it is written. */
  #asked = { revision: Infinity, at: -Infinity, until: Infinity };
  /** The latest first attempt that was due, and since when. */
  #first: { readonly slot: number; readonly at: number } | undefined;

  constructor(job: JobSettings) {
    this.#job = job;
  }

  /** Begins a decision. The call may ask the others a question, as may those of the other methods. */
  update(contest: Contest): void {
    const { state, own, others, now, time } = contest;
    const history = historyWith(state);
    const count = countSinceFailure(history, this.#job.process);
    this.#better = others.filter(({ process }) => countSinceFailure(history, process) > count);
    const asked = this.#asked;
    // In a slow group, the answers take as long as the question did.
    if (asked.until === Infinity && (own.asks ?? 0) >= asked.revision) {
      asked.until = now + answerMs + 2 * (now - asked.at);
    }
    this.wakeAt = Infinity;
    if (state.nextSlot > time) this.#askInTime(contest, now + state.nextSlot - time);
  }

  /**
   * Whether the retry of `failed`, which is due at `dueAt`, must still wait. A slot that waits for a retry is
   * not finished, so the retry must end before a later slot would be skipped or missed.
   */
  holdsRetry(contest: Contest, failed: SlotClaim, dueAt: number): boolean {
    const { overlap, slotAfter, lateMsMax } = this.#job;
    const time = Math.floor(contest.time + dueAt - contest.now);
    let lostAt = never;
    if (overlap === "wait") lostAt = contest.state.nextSlot + lateMsMax;
    else if (overlap === "skip" && this.#better.length > 0) lostAt = slotAfter(time) ?? never;
    return this.#holds(contest, dueAt, lostAt - time - (failed.durationMs ?? 0));
  }

  /** Whether `move` claims a first attempt, and must still wait. */
  holdsMove(contest: Contest, move: JobMove): boolean {
    if (this.#better.length === 0) return false;
    const { state, now, time } = contest;
    const claim = move.state.open.find(
      (one) => one.outcome === "running" && !state.open.includes(one),
    );
    if (claim?.attempt !== 1) return false;
    if (claim.slot !== this.#first?.slot) this.#first = { slot: claim.slot, at: now };
    const { at } = this.#first;
    return this.#holds(contest, at, state.nextSlot + this.#job.lateMsMax - (time + at - now));
  }

  /** The wait takes at most half of `spareMs`, after which a slot would be lost. */
  #holds(contest: Contest, dueAt: number, spareMs: number): boolean {
    const { now } = contest;
    let endsAt = dueAt;
    this.#askInTime(contest, dueAt);
    if (this.#better.length > 0 && now >= dueAt) {
      const { revision, until } = this.#asked;
      const isAnswered = this.#better.some(({ modRevision }) => modRevision > revision);
      endsAt = Math.min(isAnswered ? Infinity : until, dueAt + headStartMs, dueAt + spareMs / 2);
    }
    if (now < endsAt) this.wakeAt = Math.min(this.wakeAt, endsAt);
    return now < endsAt;
  }

  #askInTime({ rollCall, revision, now }: Contest, dueAt: number): void {
    if (this.#better.length === 0 || this.#asked.at >= dueAt - answeredMs) return;
    if (now < dueAt - askMs) this.wakeAt = Math.min(this.wakeAt, dueAt - askMs);
    else this.#asked = { revision: rollCall.ping(revision), at: now, until: Infinity };
  }
}
