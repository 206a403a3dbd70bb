// Keeps handovers for slowness from going round in circles. If the load is the cause, each new leader becomes
// as slow as the last, and would hand over in its turn. So such a handover counts as *futile* until the new
// leader has verified that it helped, and after two futile ones in a row, the group backs off exponentially.
//
// That count, and the list of slow members, must outlast a term. A leader therefore sends them to its voters
// with each request for a health report, and the next leader goes on from there. They are soft state: neither
// in the log nor stored. If they are lost, the worst result is another needless handover.
import { type NodeId, none, type Term } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { HandoverNews, HandoverReason, SlowMember } from "../api/slowness.ts";
import { periodMs } from "../health/gauge.ts";
import type { HistoryNotice } from "../health/messages.ts";
import { leadershipWaits } from "../health/waits.ts";
import { backoffMs } from "../time/backoff.ts";

/**
 * So many milliseconds after a handover, it can be judged. A health report covers three periods of measurement,
 * and by then all three have begun under the new leader.
 */
const settlingMs = 4 * periodMs;

/**
 * For how many milliseconds a status shows the slow members after the reports that have named them. That is twice
 * the pause between the health probes of a group that has such members, and takes ticks.
 */
const shownMs = 60_000;

/** The reasons for a handover that come from the leader's slowness, which may recur at the next leader. */
export const slownessReasons: readonly HandoverReason[] = [
  "event-loop-lag",
  "state-machine",
  "slow",
];

interface Handovers {
  readonly last: HandoverNews | undefined;
  /** How many in a row are not known to have helped, and when the last of those began. */
  readonly futileCount: number;
  readonly futileAt: number;
}

const noHandovers: Handovers = { last: undefined, futileCount: 0, futileAt: 0 };
const noIds: readonly NodeId[] = [];
const nobody: readonly SlowMember[] = [];

/** What a group remembers beyond a term: its slow members, and whether its handovers have helped. */
export class LeadershipHistory {
  readonly #clock: Clock;
  /** The term of the leader from which this knowledge comes. */
  #term: Term = none;
  #slow = nobody;
  #slowAt = 0;
  #handovers = noHandovers;
  /** The members that have handed over for slowness in the present run of futile handovers. */
  #replacedAsSlow: readonly NodeId[] = noIds;
  /** The record to restore if the handover that this leader has begun fails. */
  #before: Handovers | undefined;
  /** The record from before a leader gave up its handover, and when this node heard of that. See `onLeading`. */
  #abandoned: { readonly handovers: Handovers; readonly at: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get slow(): readonly SlowMember[] {
    return this.#slow;
  }

  /** The slow members for a status. An idle group may get no new reports, so an old list is left out. */
  get shownSlow(): readonly SlowMember[] | undefined {
    return this.#slow.length > 0 && this.#slowAgoMs < shownMs ? this.#slow : undefined;
  }

  get lastHandover(): HandoverNews | undefined {
    return this.#handovers.last;
  }

  /** Whether the group must wait before it tries another leader. */
  get isBackingOff(): boolean {
    return this.#futileAgoMs < this.#backoffMs;
  }

  /** Whether a handover of the last few hours is not known to have helped. */
  get hasLatelyFailedToHelp(): boolean {
    const { longestMs } = leadershipWaits.afterFutileHandovers;
    return this.#handovers.futileCount > 0 && this.#futileAgoMs < longestMs;
  }

  /** Whether the latest handover for slowness is long enough ago for its effect to show in the health reports. */
  get canJudgeHandover(): boolean {
    return this.#futileAgoMs >= settlingMs;
  }

  /**
   * Whether `id` must not lead again yet: it was replaced for its slowness, and the group could not replace it
   * again while it is backing off.
   */
  isBarred(id: NodeId): boolean {
    return this.#replacedAsSlow.includes(id) && this.isBackingOff;
  }

  /** `id` has handed over for its slowness. */
  onReplacedAsSlow(id: NodeId): void {
    const earlier = this.#handovers.futileCount > 1 ? this.#replacedAsSlow : noIds;
    this.#replacedAsSlow = [...earlier.filter((other) => other !== id), id];
  }

  isSlow(id: NodeId): boolean {
    return this.#slow.some((one) => one.id === id);
  }

  /** The handover for slowness that has led to `term`, unless it is already known to have helped. */
  unverifiedHandoverIn(term: Term): HandoverNews | undefined {
    const last = this.#lastForSlowness;
    return this.#handovers.futileCount > 0 && last?.term === term - 1 ? last : undefined;
  }

  /** Whether a call of `transferLeadership` has made `id` the leader of `term`. */
  wasNamedLeader(id: NodeId, term: Term): boolean {
    const { last } = this.#handovers;
    return last?.reason === "requested" && last.to === id && last.term === term - 1;
  }

  /** What the leader of `term`, which is this node, tells its voters. */
  noticeOf(term: Term): HistoryNotice {
    const { last: handover, futileCount } = this.#handovers;
    const futileAgoMs = futileCount === 0 ? 0 : Math.round(this.#futileAgoMs);
    const slowAgoMs = this.#slow.length === 0 ? undefined : Math.round(this.#slowAgoMs);
    return { term, slow: this.#slow, slowAgoMs, handover, futileCount, futileAgoMs };
  }

  /** Adopts the history that the leader of `term` has sent, unless that of a later leader is known. */
  onNotice({ term, slow, slowAgoMs, handover, futileCount, futileAgoMs }: HistoryNotice): void {
    if (term < this.#term) return;
    if (this.#handovers.last?.term === term && handover?.term !== term) {
      this.#abandoned = { handovers: this.#handovers, at: this.#clock.now() };
    }
    this.#term = term;
    this.setSlow(slow, slowAgoMs);
    this.#before = undefined;
    this.#handovers = { last: handover, futileCount, futileAt: this.#clock.now() - futileAgoMs };
  }

  /** This node leads `term`. On a slow link, a handover can succeed just after its leader has given it up. */
  onLeading(id: NodeId, term: Term): void {
    if (this.#abandoned === undefined) return;
    const { handovers, at } = this.#abandoned;
    this.#abandoned = undefined;
    const isSuccessor = handovers.last?.to === id && handovers.last.term === term - 1;
    if (isSuccessor && this.#clock.now() - at < periodMs) this.#handovers = handovers;
  }

  /** Reports have shown `slow`, `agoMs` ago. A list keeps that age when it is passed on, or it would never end. */
  setSlow(slow: readonly SlowMember[], agoMs = 0): void {
    this.#slow = slow.length === 0 ? nobody : slow;
    this.#slowAt = this.#clock.now() - agoMs;
  }

  /** Takes `id` off the list of slow members. */
  clearSlow(id: NodeId): void {
    const others = this.#slow.filter((one) => one.id !== id);
    this.setSlow(others, this.#slowAgoMs);
  }

  /** This leader asks a successor to take over. That replaces an earlier attempt of the same term. */
  onAttempt(news: HandoverNews): void {
    this.onFailed(news.term);
    const before = this.#handovers;
    const { firstMs } = leadershipWaits.afterFutileHandovers;
    const isRecent = this.#futileAgoMs < this.#backoffMs + firstMs;
    const count = isRecent ? before.futileCount : 0;
    this.#term = news.term;
    this.#before = before;
    this.#abandoned = undefined;
    this.#handovers = slownessReasons.includes(news.reason)
      ? { last: news, futileCount: count + 1, futileAt: this.#clock.now() }
      : { ...before, last: news };
  }

  /** This node goes on leading `term`, although it has tried to hand over. */
  onFailed(term: Term): void {
    if (this.#handovers.last?.term === term) this.#handovers = this.#before ?? this.#handovers;
  }

  /** The latest handover has helped, which ends the backoff. */
  onHelped(): void {
    this.#handovers = { ...noHandovers, last: this.#handovers.last };
  }

  get #lastForSlowness(): HandoverNews | undefined {
    const { last } = this.#handovers;
    return last !== undefined && slownessReasons.includes(last.reason) ? last : undefined;
  }

  get #slowAgoMs(): number {
    return Math.max(0, this.#clock.now() - this.#slowAt);
  }

  get #futileAgoMs(): number {
    return Math.max(0, this.#clock.now() - this.#handovers.futileAt);
  }

  /** The first handover without a proven gain causes no wait, since the former leader may have recovered. */
  get #backoffMs(): number {
    const { futileCount } = this.#handovers;
    return futileCount < 2 ? 0 : backoffMs(futileCount - 1, leadershipWaits.afterFutileHandovers);
  }
}
