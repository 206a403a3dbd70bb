import type { NodeId, RoleKind, Term } from "@quorate/core";
import {
  backoffMs,
  type Clock,
  innerOf,
  leadershipWaits,
  type Replica,
  type ReplicaEvent,
  type Timer,
} from "@quorate/runtime";

import { hostOf } from "../api/ids.ts";
import { copyOn, type GroupRecord } from "../catalog/state.ts";
import type { Semaphore } from "./semaphore.ts";

/** What the return of a leadership works with. */
export interface LeaderReturnDeps {
  readonly clock: Clock;
  readonly electionMs: number;
  /** Limits how many leadership transfers run at a time, among all groups of the host. */
  readonly transfers: Semaphore;
  isAlive(host: NodeId): boolean;
  /** For how much longer `host` must stay healthy before it may lead, since it has lately lost leaderships. */
  returnWaitMs(host: NodeId): number;
}

/** How many leaderships a host transfers at a time. The value is empirical. */
export const transferCountMax = 4;

/** A transfer to this copy that a program has requested: the former leader, and the time. */
interface RequestedTransfer {
  readonly from: NodeId;
  readonly atMs: number;
}

/**
 * Moves the leadership of one group back to its *preferred host*, like the preferred leader election of
 * Kafka. The catalog, which records the placement of all groups, names that host so that leaders are spread
 * evenly. Each *copy* (the group's replica on one host) has one of these objects. It acts only while its copy
 * leads in place of the preferred one, and has no timer otherwise. The copy on the preferred host also
 * campaigns as soon as it is connected, so a new or restarted group waits for no election timeout.
 *
 * An *offer* is an ordinary leadership transfer, which is skipped if the target is unhealthy. So a wrong
 * offer cannot harm safety, but it delays commands. To keep the leadership from flapping, an offer waits:
 *
 * - until the preferred host has been reachable and healthy for a while;
 * - with exponential backoff, after offers that had no lasting effect;
 * - for a long time after a program has chosen this copy with `transferLeadership`. This wait ends early if
 *   the former leader or the preferred host restarts, or if the catalog prefers another host.
 *
 * `leadershipWaits` has the durations.
 */
export class LeaderReturn {
  readonly #replica: Replica<unknown, unknown>;
  readonly #deps: LeaderReturnDeps;
  #group: GroupRecord | undefined;
  #role: RoleKind = "follower";
  #requestedTransfer: RequestedTransfer | undefined;
  /**
   * When this host ceased to be the preferred one. A transfer soon after that may come from a leader whose
   * catalog was behind, and does not count as a program's choice.
   */
  #passedOverMs = Number.NEGATIVE_INFINITY;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  /** How many offers in a row had no lasting effect. The backoff grows with it. */
  #offerCount = 0;
  #timer: Timer | undefined;
  #isTrying = false;

  constructor(replica: Replica<unknown, unknown>, deps: LeaderReturnDeps) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /** Takes the catalog's latest record of the group, or undefined once the copy has ended. */
  follow(group: GroupRecord | undefined): void {
    const before = this.#group?.leader;
    if (group?.leader !== before) {
      this.#requestedTransfer = undefined;
      if (before === hostOf(this.#replica.id)) this.#passedOverMs = this.#deps.clock.now();
    }
    this.#group = group;
    this.#schedule();
  }

  onEvent(event: ReplicaEvent): void {
    if (event.kind === "role-changed") {
      if (event.role === "candidate") {
        this.#requestedTransfer = this.#requestedTransferOf(event.term);
      } else if (event.role !== "leader") this.#requestedTransfer = undefined;
      this.#role = event.role;
      this.#schedule();
    } else if (event.kind === "peer-connected") this.onBack(hostOf(event.peer));
    else if (event.kind === "peer-disconnected" && event.peer === this.#requestedTransfer?.from) {
      this.#requestedTransfer = undefined;
      this.#schedule();
    }
  }

  /** Called when `host`, or its copy, can be reached again. */
  onBack(host: NodeId): void {
    if (host !== this.#group?.leader) return;
    const { clock, electionMs } = this.#deps;
    this.#requestedTransfer = undefined;
    const settledAt = clock.now() + leadershipWaits.afterReturnTimeouts * electionMs;
    this.#notBeforeMs = Math.max(this.#notBeforeMs, settledAt);
    this.#schedule();
  }

  /** Returns the requested transfer, if the previous leader has told this copy to campaign for `term`. */
  #requestedTransferOf(term: Term): RequestedTransfer | undefined {
    const { handOver, lastHandover } = this.#replica.status();
    if (handOver?.term !== term - 1) return undefined;
    // A leader of 0.6.0 gives no reason.
    if (lastHandover?.term === term - 1 && lastHandover.reason !== "requested") return undefined;
    return { from: handOver.from, atMs: this.#deps.clock.now() };
  }

  /** The copy on the preferred host, if this copy leads in its place and no copy of the group is moving. */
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
    const { from, atMs = -Infinity } = this.#requestedTransfer ?? {};
    const { afterReturnTimeouts, afterTransferTimeouts } = leadershipWaits;
    // A copy that leaves the group transfers its leadership too, which is not a program's choice.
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
      if (isReady) await innerOf(this.#replica).offerLeadership?.(to);
    }
    this.#isTrying = false;
    // If the target cannot be reached, `onBack` schedules the next attempt.
    if (isThere) this.#schedule();
  }
}
