import { type NodeId, none, RaftError } from "@quorate/core";
import type { InstanceView } from "@quorate/runtime";
import type { Wish } from "../backup/claims.ts";
import { type Access, hasClaim, type Survey } from "../backup/rights.ts";
import { type Claimant, stillSaving } from "../backup/writer.ts";
import { emptyRecord, knows, type LeaseRecord, markOf } from "../rules/lease.ts";
import type { Standing } from "../rules/standing.ts";
import type { SeenMember } from "../rules/voters.ts";
import { type HolderDeps, LeaseHolder, outdated } from "./holder.ts";
import {
  type Confirmation,
  type ConfirmRequest,
  decodeLeaseRecord,
  type Grant,
  receivedPermitOf,
} from "./messages.ts";
import { type StoredRight, TakeoverRight } from "./right.ts";
import { type StoredSuccession, Succession } from "./succession.ts";

/** What a member keeps in its state file about its group's lease. */
export interface StoredLease extends StoredRight, StoredSuccession {
  /** The checksum of the setting for the target with which the member may have been named. */
  readonly targetSetting?: number | undefined;
}

/** What a member's part in the lease needs. */
export interface MemberLeaseDeps extends Omit<
  HolderDeps,
  "record" | "members" | "onReopening" | "succession" | "onWritten" | "hasKeptTarget"
> {
  readonly link: HolderDeps["link"] & { readonly lease: () => Uint8Array | undefined };
  readonly stored: StoredLease;
  readonly store: (change: StoredLease) => Promise<boolean>;
  origin(): string;
}

/** One member's part in the lease of its group, as a follower and as the leader. */
export class MemberLease implements Claimant {
  readonly right: TakeoverRight;
  readonly succession: Succession;
  /** Undefined unless the member leads. */
  holder: LeaseHolder | undefined;
  readonly #deps: MemberLeaseDeps;
  #decoded: { readonly bytes?: Uint8Array | undefined; readonly record: LeaseRecord } = {
    record: emptyRecord,
  };
  /** The id of the last closing that this member has tried to take back. */
  #reopenedId: number | undefined;
  /** Whether a leader of 0.4.0, which commits no closing, has let this member go while nobody stays. */
  #endsWithEarlierLeader = false;
  /**
   * Whether the member has the target with which it may have been named, or its new one has had a fresh
   * claim.
   */
  #hasKeptTarget: boolean;

  constructor(deps: MemberLeaseDeps) {
    const { clock, gate, policy, link, stored, store } = deps;
    this.#deps = deps;
    this.right = new TakeoverRight(clock, stored, store);
    this.succession = new Succession(deps);
    this.#hasKeptTarget = stored.targetSetting === deps.target?.setting;
    if (stored.targetSetting === undefined) void this.#keepTarget();
    const cause = stored.isReplaced === true ? "replaced" : "unread";
    const isFree = !policy.obeysTarget && cause === "unread";
    gate.attach(link.node, isFree ? { kind: "free" } : { kind: "denied", cause });
  }

  get origin(): string {
    return this.#deps.origin();
  }

  /** The lease record, as far as the member has applied its log. */
  get record(): LeaseRecord {
    const bytes = this.#deps.link.lease();
    if (bytes !== this.#decoded.bytes) {
      this.#decoded = {
        bytes,
        record: bytes === undefined ? emptyRecord : decodeLeaseRecord(bytes),
      };
    }
    return this.#decoded.record;
  }

  /** Whether this process is one of the last voters, which release the claim together. */
  get isClosing(): boolean {
    const { closing } = this.record;
    const isListed = closing?.voters.includes(this.#id) === true;
    const isLast = this.#endsWithEarlierLeader || (isListed && closing.id !== this.#reopenedId);
    return isLast && this.#deps.isDraining();
  }

  /** Whether the member may make a promise for a claim of `round` that names it. */
  mayPromise(round: number): boolean {
    if (!this.#hasKeptTarget) return false;
    // Directories from the past use rounds again. So a claim may be of a round that this log has yet to
    // reach, and a waiver may be later than a claim of a higher round.
    if (round > this.#deps.link.node.lastIndex) return false;
    return (
      this.right.covers(round) && (!this.right.hasWaived || this.record.named.includes(this.#id))
    );
  }

  /** Begins a term of this member as the leader. The caller runs the holder. */
  lead(members: () => readonly SeenMember[]): LeaseHolder {
    const holder = new LeaseHolder({
      ...this.#deps,
      members,
      succession: this.succession,
      hasKeptTarget: this.#hasKeptTarget,
      onWritten: () => void this.#keepTarget(),
      record: () => this.record,
      onReopening: (id) => (this.#reopenedId = id),
    });
    this.holder = holder;
    if (this.#deps.gate.permit.kind === "ended") this.resign();
    return holder;
  }

  /** Ends the term that `lead` has begun, if any. */
  resign(): void {
    this.holder?.stop();
    this.holder = undefined;
  }

  /** Takes over what a leader has answered to a report that was sent at `askedAt`. */
  onGrant(grant: Grant | undefined, askedAt: number): void {
    const { gate, link, policy } = this.#deps;
    // A leader without a target speaks only for its own term, since the next one may name voters.
    const forTerm = { kind: "timed", term: link.node.term, leaseMs: 0, unconfirmed: [] } as const;
    const permit = receivedPermitOf(
      grant?.permit ?? (policy.obeysTarget ? forTerm : undefined),
      askedAt,
    );
    this.right.onWritten(grant?.writtenRound ?? none);
    this.succession.learn(grant?.standing);
    if (permit.kind === "denied" && permit.cause === "replaced") {
      this.succession.onReported(grant?.lostClaim);
      return;
    }
    // The leader gives itself its permits.
    if (this.holder !== undefined) return;
    if (link.node.appliedIndex >= (grant?.restoredIndex ?? none)) gate.set(permit);
  }

  /** Takes note of the instances in a receipt, and of whether a leader of 0.4.0 lets this member go. */
  onRoster(instances: readonly InstanceView[], isLetGoByEarlier: boolean): void {
    const nobodyStays = instances.every(
      ({ health, isLeaving }) => isLeaving || health === "silent",
    );
    this.#endsWithEarlierLeader ||= isLetGoByEarlier;
    this.#endsWithEarlierLeader &&= nobodyStays;
  }

  /**
   * Ends the permit when the connection to the leader is new. That leader may have restarted, and may
   * answer a forwarded command in a later term before this member learns of that term.
   */
  onReconnected(): void {
    const { gate } = this.#deps;
    if (gate.permit.kind === "timed") gate.set({ ...gate.permit, term: none });
  }

  /**
   * Takes over the standing that a fellow announces, unless that may be of a history which the group has
   * given up.
   */
  onFellow(standing: Standing | undefined): void {
    const { gate, link } = this.#deps;
    if (gate.isReplaced || (standing?.confirmed?.round ?? none) <= link.node.lastIndex) {
      this.succession.learn(standing);
    }
  }

  /** Answers a leader's request. Rejects if the member has a promise, or cannot read its target. */
  async answer(request: ConfirmRequest): Promise<Confirmation> {
    if (request.reads === undefined) return this.right.confirm(request);
    const survey = await this.#deps.target?.survey();
    const hasFound = survey && hasClaim(survey, this.origin, request.reads);
    if (hasFound === true) await this.#keepTarget();
    return { hasWaived: false, hasFound, setting: this.#deps.target?.setting };
  }

  /** Stops acknowledging and leading for good, before the last backup. */
  end(): void {
    this.#deps.gate.set({ kind: "ended" });
    this.resign();
  }

  onSurvey(survey: Survey): Access {
    const { holder, succession } = this;
    const { gate, link } = this.#deps;
    succession.onSurvey(survey);
    if (gate.isReplaced || succession.lostClaim !== undefined) {
      throw new RaftError("wrong_identity", "another group has taken the place of this one");
    }
    if (holder?.mayClaim === true) holder.onSurvey(survey);
    return succession.accessTo(survey, holder && link.node.confState);
  }

  wish(survey: Survey): Wish {
    const { holder, origin, succession } = this;
    const content = holder?.mayClaim === true ? holder.wish(survey) : this.#copyOf(survey);
    return { origin, taken: succession.standing.taken, ...content };
  }

  ending(survey: Survey): Wish | undefined {
    if (survey.claim?.origin !== this.origin) return undefined;
    const { closing, round } = this.record;
    const { lease, isReleased = false } = this.#copyOf(survey);
    const isSame = closing !== undefined && lease.closing?.id === closing.id;
    // A claim of a later round may be the one by which a leader takes the closing back.
    if (!this.isClosing || (lease.round > round && !isSame)) return undefined;
    // A member of 0.4.0 adds no id, drops those of the others, and releases the claim without waiting for
    // anybody. So the list could never be completed, and would protect nothing.
    if (closing === undefined || closing.isMixed === true || this.#endsWithEarlierLeader) {
      if (survey.claim.index > (survey.backups[0]?.index ?? none)) throw stillSaving();
      return isReleased ? undefined : { origin: this.origin, lease, isReleased: true };
    }
    const before = (isSame && lease.closing?.ended) || [];
    // A claim that was overtaken at once has arrived all the same.
    if (before.includes(this.#id)) return undefined;
    const ended = [...before, this.#id];
    return {
      origin: this.origin,
      lease: { ...lease, closing: { id: closing.id, ended } },
      isReleased: isReleased || closing.voters.every((id) => ended.includes(id)),
    };
  }

  get #id(): NodeId {
    return this.#deps.link.node.id;
  }

  async #keepTarget(): Promise<void> {
    if (this.#hasKeptTarget) return;
    this.#hasKeptTarget = true;
    await this.#deps.store({ targetSetting: this.#deps.target?.setting });
  }

  /** Returns what the newest claim says, for a member that is not the leader. Only the mark may advance. */
  #copyOf(survey: Survey): Pick<Wish, "lease" | "isReleased"> {
    const { record } = this;
    const { policy, link } = this.#deps;
    const [{ claim }, { confirmed }] = [survey, this.succession.standing];
    // A claim in another target than the group's must not pass for one of the leader's, nor invite a
    // takeover.
    const isElsewhere = confirmed !== undefined && !hasClaim(survey, this.origin, confirmed);
    const voterCount = link.node.confState.voters.length;
    const bare = { round: none, voters: [], voterCount, waits: policy.waits || isElsewhere };
    if (isElsewhere || claim?.origin !== this.origin) return { lease: bare };
    // A claim of 0.4.0 has no round, and the one after it must not seem older than the group's earlier ones.
    const round = Math.max(record.round, confirmed?.round ?? none);
    const lease: Wish["lease"] = claim.lease ?? { ...bare, round };
    const [before, own] = [lease.mark, markOf(record, link.node)];
    const isKnown = before !== undefined && knows(record, before);
    // A voter that has ended misses the terms in which the others finish the same closing.
    const isOwnClosing = this.isClosing && lease.closing?.id === record.closing?.id;
    if (before !== undefined && !isKnown && !isOwnClosing) throw outdated();
    const isAhead = isKnown && own !== undefined && own.index > before.index;
    return { lease: { ...lease, mark: isAhead ? own : before }, isReleased: claim.holdMs === 0 };
  }
}
