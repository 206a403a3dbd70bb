// Every member's side of the lease that keeps two Raft groups from both serving, when one is started in the
// place of another that has lost its majority. holder.ts has the leader's side, and the argument for safety.
//
// The lease is held through *claims*: numbered files in the *target*, which is the directory or bucket with the
// group's backups. A claim *names* the voters that may take over once it has expired. Claims are made from the
// *lease record* in the Raft log, and their *round* is the version of that record. An *origin* is the unique id
// of a group, and a *setting* is the path or URL under which a member reaches the target.
//
// A member does three things here. It receives its *permit* to acknowledge calls in the leader's *receipt* for
// each of its periodic reports, and hands the permit to its `Gate`. It answers the leader's requests about its
// right to take over. And it decides what its own claims say, since a follower also writes claims when it saves
// a last backup, and in a *closing*. That is the graceful shutdown of the whole group: each voter adds its id
// to the claim, and the last one *releases* the claim, so that the next group need not wait for the lease to
// expire.
//
// Only a leader chooses a claim's round and names. A follower repeats those of the claim before, so it never
// gives anybody a right of which the leader does not know.
import { assert, type NodeId, none, RaftError } from "@quorate/core";
import type { InstanceView } from "@quorate/runtime";
import type { ClaimRequest } from "../backup/claims.ts";
import { type Access, hasClaim, type TargetScan } from "../backup/rights.ts";
import { type Claimant, stillSaving } from "../backup/writer.ts";
import { emptyRecord, knows, type LeaseRecord, markOf } from "../rules/lease.ts";
import type { ClaimHistory } from "../rules/claim-history.ts";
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
  /** The checksum of the setting for the target under which a claim may have named this member. */
  readonly targetSetting?: number | undefined;
}

/** What `MemberLease` needs from the member's replica and instance. */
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
  /** The id of the last closing that this member, as the leader, has tried to call off. */
  #reopenedId: number | undefined;
  /**
   * Whether a leader of 0.4.0, which commits no closing, has allowed this member to shut down while all others
   * do too.
   */
  #endsWithEarlierLeader = false;
  /**
   * Whether the member's setting for the target is unchanged, or the member has found or written a fresh claim
   * under its new setting. Otherwise the target may be a clone whose outdated claim names this member.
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

  /**
   * Whether the member may begin to take over a claim of `round` that names it. It begins with a *promise* to
   * confirm no leader of its group any more.
   */
  mayPromise(round: number): boolean {
    if (!this.#hasKeptTarget) return false;
    // A group whose data directories were rolled back uses rounds again. So a claim may be of a round that this
    // log has yet to reach, and a waiver of the right to take over may be more recent than a claim of a higher
    // round.
    if (round > this.#deps.link.node.lastIndex) return false;
    return (
      this.right.covers(round) && (!this.right.hasWaived || this.record.named.includes(this.#id))
    );
  }

  /** Begins a term of this member as the leader. The caller runs the holder. */
  lead(members: () => readonly SeenMember[]): LeaseHolder {
    assert(this.holder === undefined, "a member leads one term at a time");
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

  /** Applies the permit and the news in the leader's receipt for a report that was sent at `askedAt`. */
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

  /**
   * Takes note of the instances that a receipt lists, and of whether a leader of 0.4.0 lets this member shut
   * down.
   */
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
   * Merges the claim history that another member of the group announces. A history with a round beyond this log
   * is ignored, since it may date from before a rollback, unless this member considers its group replaced.
   */
  onAnnouncedHistory(standing: ClaimHistory | undefined): void {
    const { gate, link } = this.#deps;
    if (gate.isReplaced || (standing?.confirmed?.round ?? none) <= link.node.lastIndex) {
      this.succession.learn(standing);
    }
  }

  /**
   * Answers a leader that asks for a confirmation, or asks whether this member's target has a given claim.
   * Rejects if the member has a promise, or cannot read its target.
   */
  async answer(request: ConfirmRequest): Promise<Confirmation> {
    if (request.reads === undefined) return this.right.confirm(request);
    const scan = await this.#deps.target?.scan();
    const hasFound = scan && hasClaim(scan, this.origin, request.reads);
    if (hasFound === true) await this.#keepTarget();
    return { hasWaived: false, hasFound, setting: this.#deps.target?.setting };
  }

  /** Stops acknowledging and leading for good, before the last backup. */
  end(): void {
    this.#deps.gate.set({ kind: "ended" });
    assert(!this.#deps.gate.isOpen, "I27: a member that has ended acknowledges nothing");
    this.resign();
  }

  /**
   * Learns from a scan of the target, and returns when the group may write there if another group holds it.
   * Throws `wrong_identity` if another group has replaced this one.
   */
  onScan(scan: TargetScan): Access {
    const { holder, succession } = this;
    const { gate, link } = this.#deps;
    succession.onScan(scan);
    if (gate.isReplaced || succession.lostClaim !== undefined) {
      throw new RaftError("wrong_identity", "another group has taken the place of this one");
    }
    if (holder?.mayClaim === true) holder.onScan(scan);
    return succession.accessTo(scan, holder && link.node.confState);
  }

  /** Returns the request for the claim that is to follow `scan`. Throws `unavailable` if none may be written. */
  claimRequest(scan: TargetScan): ClaimRequest {
    const { holder, origin, succession } = this;
    const content = holder?.mayClaim === true ? holder.claimRequest(scan) : this.#copyOf(scan);
    return { origin, taken: succession.standing.taken, ...content };
  }

  /**
   * Returns the request for the claim that adds this voter to those that have ended in a closing. It releases
   * the claim if this voter is the last. Returns undefined if there is nothing to write.
   */
  ending(scan: TargetScan): ClaimRequest | undefined {
    if (scan.claim?.origin !== this.origin) return undefined;
    const { closing, round } = this.record;
    const { lease, isReleased = false } = this.#copyOf(scan);
    const isSame = closing !== undefined && lease.closing?.id === closing.id;
    // A claim of a later round may be the one by which a leader calls the closing off.
    if (!this.isClosing || (lease.round > round && !isSame)) return undefined;
    // A member of 0.4.0 adds no id, drops those of the others, and releases the claim without waiting for
    // anybody. So the list could never be completed, and would protect nothing.
    if (closing === undefined || closing.isMixed === true || this.#endsWithEarlierLeader) {
      if (scan.claim.index > (scan.backups[0]?.index ?? none)) throw stillSaving();
      return isReleased ? undefined : { origin: this.origin, lease, isReleased: true };
    }
    const before = (isSame && lease.closing?.ended) || [];
    // An earlier attempt may have been written, although it failed because another claim followed it at once.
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

  /** Stores the present setting as one under which the member has the group's target. */
  async #keepTarget(): Promise<void> {
    if (this.#hasKeptTarget) return;
    this.#hasKeptTarget = true;
    await this.#deps.store({ targetSetting: this.#deps.target?.setting });
  }

  /**
   * Returns the content of the newest claim, for a member that is not the leader to repeat. Only the *mark*,
   * which is the writer's position in the log, may advance. Throws `unavailable` if the mark is not in this
   * log's history.
   */
  #copyOf(scan: TargetScan): Pick<ClaimRequest, "lease" | "isReleased"> {
    const { record } = this;
    const { policy, link } = this.#deps;
    const [{ claim }, { confirmed }] = [scan, this.succession.standing];
    // A claim in another target than the group's must not pass for one of the leader's, nor invite a
    // takeover.
    const isElsewhere = confirmed !== undefined && !hasClaim(scan, this.origin, confirmed);
    const voterCount = link.node.confState.voters.length;
    const bare = { round: none, voters: [], voterCount, waits: policy.waits || isElsewhere };
    if (isElsewhere || claim?.origin !== this.origin) return { lease: bare };
    // A claim of 0.4.0 has no round, and the one after it must not seem older than the group's earlier ones.
    const round = Math.max(record.round, confirmed?.round ?? none);
    const lease: ClaimRequest["lease"] = claim.lease ?? { ...bare, round };
    const [before, own] = [lease.mark, markOf(record, link.node)];
    const isKnown = before !== undefined && knows(record, before);
    // A voter that has ended misses the terms in which the others finish the same closing.
    const isOwnClosing = this.isClosing && lease.closing?.id === record.closing?.id;
    if (before !== undefined && !isKnown && !isOwnClosing) throw outdated();
    const isAhead = isKnown && own !== undefined && own.index > before.index;
    return { lease: { ...lease, mark: isAhead ? own : before }, isReleased: claim.holdMs === 0 };
  }
}
