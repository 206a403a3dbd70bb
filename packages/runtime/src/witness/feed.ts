import { type LogIndex, type NodeId, none, type Ticks } from "@quorate/core";
import type { WitnessTrouble } from "../api/status.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { GroupView } from "./group-view.ts";
import { aheadBytesOf, type Offer, smallBytes } from "./offers.ts";

/** A witness counts again once it has kept up for this many election timeouts. */
const calmPeriodCount = 3;

/**
 * Decides whether one witness is sent entries or *skips* them, by a snapshot without a state. It skips what
 * its link or its disk cannot take, so that it is ready soon when a member fails, however much was committed
 * without it.
 */
export class WitnessFeed {
  readonly id: NodeId;
  /** What the witness has last offered on its present connection. */
  offer: Offer | undefined;
  /** Whether nothing is committed without this witness, as of the last tick. */
  isNeeded = false;
  /** Whether it is needed, or entries have gone uncommitted for so long that it may be. */
  isUrgent = false;
  /** Whether commands wait for a change of the voters, which may wait for this witness. */
  isAwaited = false;
  /** Whether it is so short of room that it sets no limit to the members. */
  lacksRoom = false;
  readonly #components: ComponentsWith<"snapshots">;
  readonly #view: GroupView;
  /** The snapshot that it has yet to acknowledge, and for how long that has been delivered. */
  #skip: { readonly index: LogIndex; ticks: Ticks } | undefined;
  /** Since when it has been behind, in how many periods, and how many have passed since the last of them. */
  #lag: { since: number; cause: "rate" | "room"; count: number; calmCount: number } | undefined;
  /** Since when it has been urgent, and due for a skip that it may not make. */
  #blockedSince: number | undefined;

  constructor(components: ComponentsWith<"snapshots">, view: GroupView, id: NodeId) {
    this.#components = components;
    this.#view = view;
    this.id = id;
  }

  /** Why the group cannot count on this witness. One skip, as after an absence, is no reason. */
  get behind(): WitnessTrouble["behind"] {
    const lag = this.#lag;
    if (lag === undefined || (lag.count < 2 && lag.cause === "rate")) return undefined;
    const forMs = this.#components.clock.now() - lag.since;
    return { cause: lag.cause, forMs, roomBytes: this.offer?.bytes };
  }

  /** Present while commits wait for this witness, and the witness for members that must first get its entries. */
  get blockedSkip(): WitnessTrouble["blockedSkip"] {
    if (this.#blockedSince === undefined) return undefined;
    const { node, clock } = this.#components;
    const awaited = this.#view.awaitedForSkip(this.id, node.appliedIndex);
    if (awaited.length === 0) return undefined;
    const isCompacted = this.#view.reachOf(this.id) < node.firstIndex - 1;
    return { awaited, isCompacted, forMs: clock.now() - this.#blockedSince };
  }

  /** The witness has answered, or its connection was lost. */
  onOffer(offer: Offer | undefined): void {
    this.offer = offer;
    this.lacksRoom &&= offer !== undefined && aheadBytesOf(offer) < smallBytes;
  }

  /** Whether an append with entries must not be sent now. To the core, it is then lost. */
  withholdsEntries(): boolean {
    if (this.#isSkipping()) return true;
    if (!this.#isOverOffer()) return false;
    // Whatever is not committed has room, since the leader appends no more than that.
    const { commitIndex } = this.#components.node;
    return !this.isUrgent || this.#wouldSkip(commitIndex);
  }

  /**
   * Lets the witness skip if that is due. A sound one has `dueIndex`. Unless it is urgent or awaited, it
   * skips at most once in a period. Returns whether its offer has become outdated.
   */
  onTicks(count: Ticks, dueIndex: LogIndex, isNewPeriod: boolean): boolean {
    const view = this.#view;
    const reach = view.reachOf(this.id);
    if (isNewPeriod) this.#noteLag(reach < dueIndex);
    this.#noteBlocked(reach);
    if (this.#skip !== undefined && !this.#components.snapshots.sender.isSending(this.id)) {
      this.#skip.ticks += count;
    }
    if (this.#isSkipping()) return false;
    const hasSkipped = this.#skip !== undefined;
    this.#skip = undefined;
    // The offer from before a skip says nothing about the next one.
    if (hasSkipped && !this.isUrgent) return true;
    const isSoonNeeded = this.isUrgent || this.isAwaited;
    const isFar = isSoonNeeded && view.appliedBytesAfter(reach) > smallBytes;
    const isDue = reach < dueIndex || isFar || this.#isOverOffer();
    if (isDue && (isNewPeriod || isSoonNeeded) && view.isHeard(this.id)) this.#beginSkip();
    return hasSkipped || (this.offer?.matchIndex === none && this.#matchIndex() > none);
  }

  #beginSkip(): void {
    const { node, snapshots, options } = this.#components;
    const index = node.appliedIndex;
    if (!this.#wouldSkip(index) || !snapshots.sender.skip(this.id)) return;
    this.#skip = { index, ticks: 0 };
    // The snapshot would wait behind the entries that it replaces.
    options.network.dropAppends(this.id);
  }

  /** Whether the witness lacks the entry at `index`, and may do without it. */
  #wouldSkip(index: LogIndex): boolean {
    return this.#view.reachOf(this.id) < index && this.#view.maySkip(this.id, index);
  }

  /** The acknowledgement of a snapshot can be lost, so the wait for it ends after an election timeout. */
  #isSkipping(): boolean {
    const skip = this.#skip;
    if (skip === undefined || this.#matchIndex() >= skip.index) return false;
    const { snapshots, options } = this.#components;
    if (snapshots.sender.isSending(this.id)) return true;
    const isDelivered = snapshots.sender.deliveredIndex(this.id) >= skip.index;
    return isDelivered && skip.ticks < options.electionTimeoutTicks;
  }

  /** Whether the entries that it lacks may exceed its room. */
  #isOverOffer(): boolean {
    const view = this.#view;
    if (this.offer !== undefined) return view.volume() > this.offer.volumeMax;
    return view.appliedBytesAfter(view.reachOf(this.id)) > smallBytes;
  }

  #noteBlocked(reach: LogIndex): void {
    const { node, clock } = this.#components;
    const view = this.#view;
    const isFar = (): boolean =>
      reach < node.firstIndex - 1 || view.appliedBytesAfter(reach) > smallBytes;
    const isBlocked =
      this.isUrgent &&
      view.isHeard(this.id) &&
      isFar() &&
      !view.maySkip(this.id, node.appliedIndex);
    this.#blockedSince = isBlocked ? (this.#blockedSince ?? clock.now()) : undefined;
  }

  #noteLag(isLate: boolean): void {
    const { offer } = this;
    const isShort =
      offer !== undefined &&
      (this.lacksRoom || aheadBytesOf(offer) < smallBytes || this.#isOverOffer());
    const lag = this.#lag;
    if (!this.#view.isHeard(this.id) || this.isNeeded) this.#lag = undefined;
    else if (isShort || isLate) {
      const { since = this.#components.clock.now(), count = 0 } = lag ?? {};
      // An offer is also used up by a backlog that a single skip removes.
      const cause = isShort && (count > 0 || !isLate) ? "room" : "rate";
      this.#lag = { since, cause, count: count + 1, calmCount: 0 };
    } else if (lag !== undefined && ++lag.calmCount >= calmPeriodCount) this.#lag = undefined;
  }

  #matchIndex(): LogIndex {
    return this.#view.holdings().matchIndexOf(this.id);
  }
}
