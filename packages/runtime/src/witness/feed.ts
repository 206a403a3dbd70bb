import { type LogIndex, type NodeId, none, type Ticks } from "@quorate/core";
import type { WitnessTrouble } from "../api/status.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { GroupView } from "./group-view.ts";
import { headroomBytesOf, type Offer, smallBacklogBytes } from "./offers.ts";

/**
 * A witness is no longer reported as behind once it has kept up for this many periods. The value is empirical.
 * `test/small-witness.test.ts` fails with four times this value.
 */
const healthyPeriodCountMin = 3;

/**
 * The leader's flow control towards one *witness*: a member that stores the log, but has no state machine. The other
 * members are those *with state*. When one of them fails, commits may need the witness at once, however much was
 * committed without it. So a witness whose link or disk cannot keep up is not sent its backlog. It *skips* the
 * backlog: the leader sends it an InstallSnapshot that ends at the applied index and contains no state.
 *
 * The witness advertises how many more bytes of entries it can store, as a TCP receiver advertises its window. That
 * is its *offer*, and is about half of its free disk space. A part of the other half is its *headroom*, which takes
 * the entries that it needs if a member fails. Entries that exceed the offer are withheld, and the witness skips them
 * once they are applied.
 * Unlike in TCP, the limit gives way when commits depend on the witness and it cannot skip.
 *
 * A witness can never supply the entries that it has skipped. So a skip is safe only if every majority of the voters
 * includes a voter with state that has those entries. That holds by itself while the voters stay the same: an entry
 * that the witness lacks was committed by a majority without it, and any two majorities overlap. A change of the
 * voters can break it, so every skip needs `GroupView.maySkip`. In a joint configuration, that method checks the
 * condition for the new voters. It also allows for a change that an earlier leader may have proposed before the new
 * voters had its whole log. Everything else in this file affects only liveness and disk space.
 *
 * `WitnessKeeper` owns the feed, and sets its flags. It divides time into *periods* of one election timeout.
 */
export class WitnessFeed {
  readonly id: NodeId;
  /** The witness's latest offer on its present connection; undefined until it has made one. */
  offer: Offer | undefined;
  /**
   * Whether the voters with state that keep up are no majority, so that commits need this witness. It is updated at
   * least once per tick.
   */
  isNeeded = false;
  /** Whether the witness `isNeeded`, or may be, since an entry has stayed uncommitted for a whole period. */
  isUrgent = false;
  /** Whether commands are paused for a change of the voters, which may wait until this witness has the whole log. */
  isAwaited = false;
  /**
   * Whether the leader admits commands regardless of this witness's free space, as long as it is not needed. The
   * keeper sets this if the offer is so small that backpressure would throttle a group that commits without the
   * witness. A larger offer, or the loss of the connection, clears it.
   */
  isBackpressureLifted = false;
  readonly #components: ComponentsWith<"snapshots">;
  readonly #view: GroupView;
  /** The skip that the witness has yet to acknowledge: its last index, and the ticks since its sending ended. */
  #skip: { readonly index: LogIndex; ticks: Ticks } | undefined;
  /**
   * Present while the witness lags. `count` is the number of periods in which it has lagged, and `healthyCount` the
   * number since the last of those. The cause "room" is a lack of disk space, and "rate" a lack of throughput.
   */
  #lag: { since: number; cause: "rate" | "room"; count: number; healthyCount: number } | undefined;
  /** Since when the witness has been urgent and far behind, while a skip would be unsafe. */
  #blockedSince: number | undefined;

  constructor(components: ComponentsWith<"snapshots">, view: GroupView, id: NodeId) {
    this.#components = components;
    this.#view = view;
    this.id = id;
  }

  /**
   * Why the group cannot rely on this witness, for the replica's status. A witness that was late in a single period,
   * as after an absence, is not reported.
   */
  get behind(): WitnessTrouble["behind"] {
    const lag = this.#lag;
    if (lag === undefined || (lag.count < 2 && lag.cause === "rate")) return undefined;
    const forMs = this.#components.clock.now() - lag.since;
    return { cause: lag.cause, forMs, roomBytes: this.offer?.bytes };
  }

  /**
   * For the replica's status: present while commits wait for this witness, and it may not skip until the `awaited`
   * members with state have the entries.
   */
  get blockedSkip(): WitnessTrouble["blockedSkip"] {
    if (this.#blockedSince === undefined) return undefined;
    const { node, clock } = this.#components;
    const awaited = this.#view.awaitedForSkip(this.id, node.appliedIndex);
    if (awaited.length === 0) return undefined;
    const isCompacted = this.#view.assumedMatchIndexOf(this.id) < node.firstIndex - 1;
    return { awaited, isCompacted, forMs: clock.now() - this.#blockedSince };
  }

  /** Records the witness's new offer, or undefined if its connection was lost or its answer had no offer. */
  onOffer(offer: Offer | undefined): void {
    this.offer = offer;
    this.isBackpressureLifted &&= offer !== undefined && headroomBytesOf(offer) < smallBacklogBytes;
  }

  /** Whether appends with entries must be dropped instead of sent. The core treats them as lost messages. */
  withholdsEntries(): boolean {
    if (this.#isSkipping()) return true;
    if (!this.#isOverOffer()) return false;
    // An urgent witness is sent entries beyond its offer, unless it can skip the committed ones. The uncommitted ones
    // fit on its disk, since `WitnessKeeper.checkCommand` admits no more than that.
    const { commitIndex } = this.#components.node;
    return !this.isUrgent || this.#wouldSkip(commitIndex);
  }

  /**
   * Starts a skip if the witness lags or its offer is used up. It lags if it lacks `keepUpIndex`, the commit index of
   * one to two periods ago. It skips at most once per period, unless it is urgent or awaited: then it skips at once,
   * and also if it lacks more than `smallBacklogBytes` of applied entries.
   *
   * Returns true if the offer is outdated, so that the keeper asks for a new one. That is so after a skip, and if the
   * offer was requested before the leader knew the witness's match index.
   */
  onTicks(count: Ticks, keepUpIndex: LogIndex, isNewPeriod: boolean): boolean {
    const view = this.#view;
    // This is the match index, or `nextIndex - 1` while the leader still probes the witness's log.
    const assumedMatchIndex = view.assumedMatchIndexOf(this.id);
    if (isNewPeriod) this.#noteLag(assumedMatchIndex < keepUpIndex);
    this.#noteBlocked(assumedMatchIndex);
    if (this.#skip !== undefined && !this.#components.snapshots.sender.isSending(this.id)) {
      this.#skip.ticks += count;
    }
    if (this.#isSkipping()) return false;
    const hasSkipped = this.#skip !== undefined;
    this.#skip = undefined;
    // The offer from before a skip says nothing about the next one.
    if (hasSkipped && !this.isUrgent) return true;
    const isSoonNeeded = this.isUrgent || this.isAwaited;
    const isFar = isSoonNeeded && view.appliedBytesAfter(assumedMatchIndex) > smallBacklogBytes;
    const isDue = assumedMatchIndex < keepUpIndex || isFar || this.#isOverOffer();
    if (isDue && (isNewPeriod || isSoonNeeded) && view.isRecentlyHeard(this.id)) this.#beginSkip();
    return hasSkipped || (this.offer?.matchIndex === none && this.#matchIndex() > none);
  }

  #beginSkip(): void {
    const { node, snapshots, options } = this.#components;
    const index = node.appliedIndex;
    if (!this.#wouldSkip(index) || !snapshots.sender.skip(this.id)) return;
    this.#skip = { index, ticks: 0 };
    // Otherwise the snapshot would queue behind the entries that it replaces.
    options.network.dropAppends(this.id);
  }

  /** Whether the witness seems to lack the committed entry at `index`, and a skip up to that entry is safe. */
  #wouldSkip(index: LogIndex): boolean {
    return this.#view.assumedMatchIndexOf(this.id) < index && this.#view.maySkip(this.id, index);
  }

  /**
   * Whether a skip is under way. Its acknowledgement can be lost, so the wait for that ends an election timeout after
   * the snapshot was delivered.
   */
  #isSkipping(): boolean {
    const skip = this.#skip;
    if (skip === undefined || this.#matchIndex() >= skip.index) return false;
    const { snapshots, options } = this.#components;
    if (snapshots.sender.isSending(this.id)) return true;
    const isDelivered = snapshots.sender.deliveredIndex(this.id) >= skip.index;
    return isDelivered && skip.ticks < options.electionTimeoutTicks;
  }

  /**
   * Whether the entries that the witness lacks may exceed its offer. Both sides of the comparison are positions in
   * the leader's log, counted in bytes. A witness without an offer is assumed to take `smallBacklogBytes` of applied
   * entries.
   */
  #isOverOffer(): boolean {
    const view = this.#view;
    if (this.offer !== undefined) return view.bytePosition() > this.offer.bytePositionMax;
    return view.appliedBytesAfter(view.assumedMatchIndexOf(this.id)) > smallBacklogBytes;
  }

  #noteBlocked(assumedMatchIndex: LogIndex): void {
    const { node, clock } = this.#components;
    const view = this.#view;
    const isFar = (): boolean =>
      assumedMatchIndex < node.firstIndex - 1 ||
      view.appliedBytesAfter(assumedMatchIndex) > smallBacklogBytes;
    const isBlocked =
      this.isUrgent &&
      view.isRecentlyHeard(this.id) &&
      isFar() &&
      !view.maySkip(this.id, node.appliedIndex);
    this.#blockedSince = isBlocked ? (this.#blockedSince ?? clock.now()) : undefined;
  }

  /** Updates `#lag`, once per period. It affects only the status. */
  #noteLag(isLate: boolean): void {
    const { offer } = this;
    // Besides its offer, the witness must have headroom for what the leader appends ahead of the voters with state.
    // Less than `smallBacklogBytes` of that counts as a lack of space.
    const isLowOnSpace =
      offer !== undefined &&
      (this.isBackpressureLifted ||
        headroomBytesOf(offer) < smallBacklogBytes ||
        this.#isOverOffer());
    const lag = this.#lag;
    if (!this.#view.isRecentlyHeard(this.id) || this.isNeeded) this.#lag = undefined;
    else if (isLowOnSpace || isLate) {
      const { since = this.#components.clock.now(), count = 0 } = lag ?? {};
      // A backlog that a single skip removes also uses up an offer, so a first late period is not blamed on the disk.
      const cause = isLowOnSpace && (count > 0 || !isLate) ? "room" : "rate";
      this.#lag = { since, cause, count: count + 1, healthyCount: 0 };
    } else if (lag !== undefined && ++lag.healthyCount >= healthyPeriodCountMin) {
      this.#lag = undefined;
    }
  }

  #matchIndex(): LogIndex {
    return this.#view.matches().matchIndexOf(this.id);
  }
}
