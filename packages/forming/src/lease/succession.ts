import { type ConfState, isJoint, type NodeId, quorum } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { holdMsOf } from "../backup/claims.ts";
import { lastNumberIn } from "../backup/layout.ts";
import { type Access, holderOf, type Survey } from "../backup/rights.ts";
import { driftFactor } from "../rules/limits.ts";
import type { Policy } from "../rules/policy.ts";
import {
  type ClaimId,
  type Group,
  isKinOf,
  isLater,
  lastClaimIn,
  merged,
  noStanding,
  type Standing,
} from "../rules/standing.ts";
import type { Gate } from "./gate.ts";

/** What a member keeps in its state file about its group's place among others. */
export interface StoredSuccession {
  readonly standing?: Standing | undefined;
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

/** Keeps the standing of a member's group, and decides from it whether the group was replaced. */
export class Succession implements Group {
  standing: Standing;
  /** The claim by whose takeover the group was replaced; undefined if it was not. */
  lostClaim: ClaimId | undefined;
  /** The members whose latest report backs the bid. */
  readonly bidders: Set<NodeId> = new Set();
  readonly #deps: SuccessionDeps;
  /** The standing that is known to be on the disk. */
  #stored: Standing;
  /** The claim for which this leader bids, when it last read that, and for how long it has watched it. */
  #watched = { number: 0, at: 0, forMs: 0 };
  /** The locks of a pool's folders decide there, and the target does not. */
  #isActive: boolean;

  constructor(deps: SuccessionDeps) {
    this.#deps = deps;
    this.standing = deps.stored.standing ?? noStanding;
    this.#stored = this.standing;
    this.lostClaim = deps.stored.lostClaim;
    this.#isActive = deps.policy.kind !== "folders";
  }

  get origin(): string {
    return this.#deps.origin();
  }

  /** What the member adds to its reports. One that has begun to give way backs no bid. */
  get report(): {
    readonly lostClaim: ClaimId | undefined;
    readonly isBidding: boolean | undefined;
  } {
    const hasEnded = this.#deps.gate.permit.kind === "ended";
    return { lostClaim: this.lostClaim, isBidding: hasEnded ? undefined : this.#stored.isBidding };
  }

  /**
   * Takes over what a member of the same group knows. That may show that only a copy of a claim was taken.
   */
  learn(told: Standing | undefined): void {
    const standing = merged(this.standing, told ?? this.standing);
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
    void store({ isReplaced: true, lostClaim });
  }

  /** A member of this group says that it was replaced. One of 0.5.0 names no claim, and is believed. */
  onReported(lostClaim: ClaimId = { origin: this.origin }): void {
    this.onTaken([lostClaim]);
  }

  /** The target has been read. */
  onSurvey(survey: Survey): void {
    this.onTaken(holderOf(survey)?.standing?.taken ?? []);
  }

  /**
   * Returns whether the group may take a target that another group has. `led` is its configuration if this
   * member leads it. A leader that finds the claim of a parent begins to bid for it.
   */
  accessTo(survey: Survey, led: ConfState | undefined): Access {
    const { policy } = this.#deps;
    const holder = holderOf(survey);
    if (!policy.obeysTarget || holder === undefined) return "by-lineage";
    if (!isKinOf(this, holder)) return "never";
    if (led === undefined) return "later";
    this.learn({ ...this.standing, isBidding: true });
    const [watchedMs, holdMs] = [this.#watch(lastNumberIn(survey)), holdMsOf(survey)];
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

  async #store(standing: Standing): Promise<void> {
    if (await this.#deps.store({ standing })) this.#stored = standing;
  }
}
