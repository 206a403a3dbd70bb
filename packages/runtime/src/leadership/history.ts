import { type NodeId, none, type Term } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { HandoverNews, HandoverReason, SlowMember } from "../api/slowness.ts";
import { periodMs } from "../health/gauge.ts";
import type { Notice } from "../health/messages.ts";
import { leadershipWaits } from "../health/waits.ts";
import { backoffMs } from "../time/backoff.ts";

/** So many milliseconds after a handover, all figures of health were measured under the new leader. */
const trialMs = 4 * periodMs;

/** For how long the slow members are shown without news, in milliseconds. */
const shownMs = 180_000;

/** The reasons that blame a leader's slowness, which may follow the leadership to the next one. */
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
const nobodyBlamed: readonly NodeId[] = [];
const nobody: readonly SlowMember[] = [];

/**
 * What a group remembers beyond a term: its slow members, and whether its handovers have helped. A leader
 * sends this to its voters with each question, so the next leader has it. It is not stored.
 */
export class LeadershipHistory {
  readonly #clock: Clock;
  /** The term of the leader from which this knowledge comes. */
  #term: Term = none;
  #slow = nobody;
  #slowAt = 0;
  #handovers = noHandovers;
  /** The members that have handed over for slowness in the present run of futile handovers. */
  #blamed: readonly NodeId[] = nobodyBlamed;
  /** The record to restore if the handover that this leader has begun fails. */
  #before: Handovers | undefined;
  /** The record as it was before a leader gave up its handover, and when this node heard of that. */
  #abandoned: { readonly handovers: Handovers; readonly at: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get slow(): readonly SlowMember[] {
    return this.#slow;
  }

  /** The slow members for a status. An idle group on a host learns nothing new, so old ones are left out. */
  get shownSlow(): readonly SlowMember[] | undefined {
    return this.#slow.length > 0 && this.#clock.now() - this.#slowAt < shownMs
      ? this.#slow
      : undefined;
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

  /** Whether the effect of the latest handover shows in the figures by now. */
  get isTrialOver(): boolean {
    return this.#futileAgoMs >= trialMs;
  }

  /** Whether `id` must not lead again yet: the group is backing off, and could not replace it again. */
  isBlamed(id: NodeId): boolean {
    return this.#blamed.includes(id) && this.isBackingOff;
  }

  /** `id` has handed over for its slowness. */
  onBlamed(id: NodeId): void {
    const earlier = this.#handovers.futileCount > 1 ? this.#blamed : nobodyBlamed;
    this.#blamed = [...earlier.filter((other) => other !== id), id];
  }

  isSlow(id: NodeId): boolean {
    return this.#slow.some((one) => one.id === id);
  }

  /** The handover that has led to `term`, if it has yet to prove that it helped. */
  unprovenIn(term: Term): HandoverNews | undefined {
    const last = this.#lastHopeful;
    return this.#handovers.futileCount > 0 && last?.term === term - 1 ? last : undefined;
  }

  /** Whether a call of `transferLeadership` has made `id` the leader of `term`. */
  wasChosen(id: NodeId, term: Term): boolean {
    const { last } = this.#handovers;
    return last?.reason === "requested" && last.to === id && last.term === term - 1;
  }

  /** What the leader of `term`, which is this node, tells its voters. */
  noticeOf(term: Term): Notice {
    const { last: handover, futileCount } = this.#handovers;
    const futileAgoMs = futileCount === 0 ? 0 : Math.round(this.#futileAgoMs);
    return { term, slow: this.#slow, handover, futileCount, futileAgoMs };
  }

  onNotice({ term, slow, handover, futileCount, futileAgoMs }: Notice): void {
    if (term < this.#term) return;
    if (this.#handovers.last?.term === term && handover?.term !== term) {
      this.#abandoned = { handovers: this.#handovers, at: this.#clock.now() };
    }
    this.#term = term;
    this.setSlow(slow);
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

  setSlow(slow: readonly SlowMember[]): void {
    this.#slow = slow.length === 0 ? nobody : slow;
    this.#slowAt = this.#clock.now();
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

  onHelped(): void {
    this.#handovers = { ...noHandovers, last: this.#handovers.last };
  }

  get #lastHopeful(): HandoverNews | undefined {
    const { last } = this.#handovers;
    return last !== undefined && slownessReasons.includes(last.reason) ? last : undefined;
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
