// Tracks whether another group has *replaced* a member's group, and stops the member from serving if so. A
// group holds a lease through *claims*, which are numbered files in its backup target. A new group replaces it
// by *taking* its latest claim, that is, by writing the next one. A member learns of that from the target or
// from other instances. It compares the taken claim with its group's *claim history* (see rules/claim-history.ts):
// if the group has written a later claim, the takeover happened in a clone of the target, and does not count.
//
// The file also has the *bid*. A group that an operator has forced to continue without the target is a *child*
// of the former group, and has no claim. When the target answers again, the child bids for its parent's claim.
// The danger is that the child takes the claim while its members are leaving to join the parent, so that each
// group gives way to the other. So the leader takes the claim only after the parent's lease has expired, and a
// majority of the child's voters has since reported that it has stored `isBidding`. Such a voter joins only a
// group whose lease holds. See "After an order" in docs/internals/forming.md.
import { assert, type ConfState, isJoint, type NodeId, quorum } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { holdMsOf } from "../backup/claims.ts";
import { lastNumberIn } from "../backup/layout.ts";
import { type Access, holderOf, type TargetScan } from "../backup/rights.ts";
import { driftFactor } from "../rules/limits.ts";
import type { Policy } from "../rules/policy.ts";
import {
  type ClaimId,
  type Group,
  isKinOf,
  isLater,
  lastClaimIn,
  merged,
  emptyClaimHistory,
  type ClaimHistory,
} from "../rules/claim-history.ts";
import type { Gate } from "./gate.ts";

/** What a member keeps in its state file about its group's predecessors and successor. */
export interface StoredSuccession {
  /** The group's claim history. */
  readonly standing?: ClaimHistory | undefined;
  /** Whether the member knows that another group has taken the place of its own. */
  readonly isReplaced?: boolean | undefined;
  /** The claim that the other group has taken. Version 0.5.0 has not stored it. */
  readonly lostClaim?: ClaimId | undefined;
}

/** What `Succession` needs from its member. */
export interface SuccessionDeps {
  readonly clock: Clock;
  readonly policy: Policy;
  readonly gate: Gate;
  readonly stored: StoredSuccession;
  readonly store: (change: StoredSuccession) => Promise<boolean>;
  origin(): string;
}

/** Keeps the claim history of a member's group, and decides from it whether the group was replaced. */
export class Succession implements Group {
  /** The group's claim history, under the name that it has in messages and in the state file. */
  standing: ClaimHistory;
  /** The claim of this group that its successor has taken. Undefined if the group was not replaced. */
  lostClaim: ClaimId | undefined;
  /** The members whose latest report backs the bid. */
  readonly bidders: Set<NodeId> = new Set();
  readonly #deps: SuccessionDeps;
  /** The claim history that is known to be on the disk. */
  #stored: ClaimHistory;
  /** The claim for which this leader bids, when it last read that, and for how long it has watched it. */
  #watched = { number: 0, at: 0, forMs: 0 };
  /** False after `stop`, and in a local group, where file locks and not the target decide which group may serve. */
  #isActive: boolean;

  constructor(deps: SuccessionDeps) {
    this.#deps = deps;
    this.standing = deps.stored.standing ?? emptyClaimHistory;
    this.#stored = this.standing;
    this.lostClaim = deps.stored.lostClaim;
    this.#isActive = deps.policy.kind !== "folders";
  }

  get origin(): string {
    return this.#deps.origin();
  }

  /** What the member adds to its reports. A member that has begun to leave for another group backs no bid. */
  get report(): {
    readonly lostClaim: ClaimId | undefined;
    readonly isBidding: boolean | undefined;
  } {
    const hasEnded = this.#deps.gate.permit.kind === "ended";
    return { lostClaim: this.lostClaim, isBidding: hasEnded ? undefined : this.#stored.isBidding };
  }

  /**
   * Merges the claim history that another member of the group has. A later claim in it shows that the takeover
   * of `lostClaim` happened in a clone of the target, and the member may then serve again.
   */
  learn(told: ClaimHistory | undefined): void {
    const standing = merged(this.standing, told ?? this.standing);
    assert(
      standing.confirmed !== undefined || this.standing.confirmed === undefined,
      "a group never forgets that it has had a claim",
    );
    if (!this.#isActive || standing === this.#stored) return;
    this.standing = standing;
    const { gate, store } = this.#deps;
    if (this.lostClaim !== undefined && isLater(standing.confirmed, this.lostClaim)) {
      this.lostClaim = undefined;
      gate.reinstate();
      void store({ standing, isReplaced: undefined, lostClaim: undefined });
    } else {
      void this.#store(standing);
    }
  }

  /**
   * Some group has taken `claims`. If this group's last is among them, it acknowledges nothing from now on.
   */
  onTaken(claims: readonly ClaimId[]): void {
    const { gate, store } = this.#deps;
    const lostClaim = lastClaimIn(claims, this);
    if (
      !this.#isActive ||
      lostClaim === undefined ||
      this.lostClaim !== undefined ||
      gate.isReplaced
    ) {
      return;
    }
    this.lostClaim = lostClaim;
    gate.set({ kind: "denied", cause: "replaced" });
    assert(!gate.isOpen, "I29: a replaced group acknowledges nothing");
    void store({ isReplaced: true, lostClaim });
  }

  /** A member of this group says that it was replaced. One of 0.5.0 names no claim, and is believed. */
  onReported(lostClaim: ClaimId = { origin: this.origin }): void {
    this.onTaken([lostClaim]);
  }

  /** Learns from a scan of the target which claims its present holder has taken. */
  onScan(scan: TargetScan): void {
    this.onTaken(holderOf(scan)?.standing?.taken ?? []);
  }

  /**
   * Returns when the group may write to a target that another group holds. `led` is its configuration if this
   * member leads it. A leader that finds the claim of a parent begins to bid for it.
   */
  accessTo(scan: TargetScan, led: ConfState | undefined): Access {
    const { policy } = this.#deps;
    const holder = holderOf(scan);
    if (!policy.obeysTarget || holder === undefined) return "by-lineage";
    if (!isKinOf(this, holder)) return "never";
    if (led === undefined) return "later";
    this.learn({ ...this.standing, isBidding: true });
    const [watchedMs, holdMs] = [this.#watch(lastNumberIn(scan)), holdMsOf(scan)];
    // While the lease may hold, a member that has backed the bid can still give way.
    if (watchedMs <= holdMs) this.bidders.clear();
    const count = led.voters.filter((id) => this.bidders.has(id)).length;
    const isKnown = !isJoint(led) && count >= quorum(led.voters.length);
    return isKnown && watchedMs >= driftFactor * holdMs ? "now" : "later";
  }

  /**
   * Call this when the replica has closed. What the target answers later must not concern the next member.
   */
  stop(): void {
    this.#isActive = false;
  }

  /**
   * Returns for how long the claim `number` has stayed the newest. An outage of the target does not count.
   */
  #watch(number: number): number {
    const { clock, policy } = this.#deps;
    const [before, at] = [this.#watched, clock.now()];
    const forMs =
      before.number === number ? before.forMs + Math.min(at - before.at, policy.renewalMs) : 0;
    this.#watched = { number, at, forMs };
    return forMs;
  }

  async #store(standing: ClaimHistory): Promise<void> {
    if (await this.#deps.store({ standing })) this.#stored = standing;
  }
}
