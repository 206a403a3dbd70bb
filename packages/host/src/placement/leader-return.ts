import type { NodeId, RoleKind, Term } from "@quorate/core";
import {
  backoffMs,
  type Clock,
  leadershipWaits,
  type Replica,
  type ReplicaEvent,
  type Timer,
} from "@quorate/runtime";

import { hostOf } from "../api/ids.ts";
import { copyOn, type GroupRecord } from "../catalog/state.ts";
import type { Turns } from "./turns.ts";

/** What the return of a leadership works with. */
export interface LeaderReturnDeps {
  readonly clock: Clock;
  readonly electionMs: number;
  /** Shared by all groups of the host. */
  readonly transfers: Turns;
  isAlive(host: NodeId): boolean;
  /** For how long `host` must go on being well, because it has lately lost leaderships. */
  returnWaitMs(host: NodeId): number;
}

/** How many leaderships a host hands on at a time. */
export const transferCountMax = 4;

/** Who has transferred the leadership to a copy because a program asked for that, and when. */
interface Gift {
  readonly from: NodeId;
  readonly atMs: number;
}

/**
 * Offers the leadership of one group to the host that should have it. It has no timer while that one does.
 *
 * The copy that should lead also campaigns as soon as it is connected, so a new or restarted group waits
 * for no election timeout. The wait after `transferLeadership` ends early if the giver or the host that
 * should lead restarts, or if the catalog names another host.
 */
export class LeaderReturn {
  readonly #replica: Replica<unknown, unknown>;
  readonly #deps: LeaderReturnDeps;
  #group: GroupRecord | undefined;
  #role: RoleKind = "follower";
  #gift: Gift | undefined;
  /** When this host ceased to be the one that should lead. Another may not have known that yet. */
  #passedOverMs = Number.NEGATIVE_INFINITY;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  /** How many offers in a row have not put the leadership in its place for good. */
  #offerCount = 0;
  #timer: Timer | undefined;
  #isTrying = false;

  constructor(replica: Replica<unknown, unknown>, deps: LeaderReturnDeps) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /** What the catalog says from now on; undefined once the copy has ended. */
  follow(group: GroupRecord | undefined): void {
    const before = this.#group?.leader;
    if (group?.leader !== before) {
      this.#gift = undefined;
      if (before === hostOf(this.#replica.id)) this.#passedOverMs = this.#deps.clock.now();
    }
    this.#group = group;
    this.#schedule();
  }

  onEvent(event: ReplicaEvent): void {
    if (event.kind === "role-changed") {
      if (event.role === "candidate") this.#gift = this.#giftOf(event.term);
      else if (event.role !== "leader") this.#gift = undefined;
      this.#role = event.role;
      this.#schedule();
    } else if (event.kind === "peer-connected") this.onBack(hostOf(event.peer));
    else if (event.kind === "peer-disconnected" && event.peer === this.#gift?.from) {
      this.#gift = undefined;
      this.#schedule();
    }
  }

  /** `host`, or its copy, can be reached again. */
  onBack(host: NodeId): void {
    if (host !== this.#group?.leader) return;
    const { clock, electionMs } = this.#deps;
    this.#gift = undefined;
    const settledAt = clock.now() + leadershipWaits.afterReturnTimeouts * electionMs;
    this.#notBeforeMs = Math.max(this.#notBeforeMs, settledAt);
    this.#schedule();
  }

  /** The gift, if the leader of the term before has told this copy to campaign for `term`. */
  #giftOf(term: Term): Gift | undefined {
    const { handOver, lastHandover } = this.#replica.status();
    if (handOver?.term !== term - 1) return undefined;
    // A leader of 0.6.0 gives no reason.
    if (lastHandover?.term === term - 1 && lastHandover.reason !== "requested") return undefined;
    return { from: handOver.from, atMs: this.#deps.clock.now() };
  }

  /** The copy that should lead instead of this one, if this one does. */
  get #target(): NodeId | undefined {
    const group = this.#group;
    if (this.#role !== "leader" || group === undefined || group.move !== undefined) {
      return undefined;
    }
    const node = copyOn(group, group.leader)?.node;
    return node === this.#replica.id ? undefined : node;
  }

  get #waitMs(): number {
    const { clock, electionMs } = this.#deps;
    const { from, atMs = -Infinity } = this.#gift ?? {};
    const { afterReturnTimeouts, afterTransferTimeouts } = leadershipWaits;
    // A copy that leaves transfers its leadership too.
    const isKept =
      this.#group?.copies.some(({ node }) => node === from) === true &&
      atMs - this.#passedOverMs > afterReturnTimeouts * electionMs;
    const keptUntilMs = isKept ? atMs + afterTransferTimeouts * electionMs : -Infinity;
    const wellMs = this.#group === undefined ? 0 : this.#deps.returnWaitMs(this.#group.leader);
    return Math.max(wellMs, this.#notBeforeMs - clock.now(), keptUntilMs - clock.now());
  }

  #schedule(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#isTrying || this.#target === undefined) return;
    this.#timer = this.#deps.clock.setTimer(this.#waitMs, () => {
      this.#isTrying = true;
      void this.#deps.transfers.take(() => this.#try());
    });
    this.#timer.keepAlive?.(false);
  }

  async #try(): Promise<void> {
    const { clock, electionMs } = this.#deps;
    const to = this.#target;
    const { connected, progress } = this.#replica.status();
    const isThere = to !== undefined && connected.includes(to) && this.#deps.isAlive(hostOf(to));
    if (isThere && this.#waitMs === 0) {
      const longestMs = leadershipWaits.afterOffersTimeoutsMax * electionMs;
      if (clock.now() - this.#notBeforeMs > longestMs) this.#offerCount = 0;
      // Commands wait during a transfer, so the other copy must be able to take over at once.
      const isReady = progress.some(({ id, kind }) => id === to && kind === "replicate");
      const count = isReady ? ++this.#offerCount : 1;
      this.#notBeforeMs = clock.now() + backoffMs(count, { firstMs: electionMs, longestMs });
      if (isReady) await this.#replica.offerLeadership?.(to);
    }
    this.#isTrying = false;
    // Otherwise `onBack` goes on.
    if (isThere) this.#schedule();
  }
}
