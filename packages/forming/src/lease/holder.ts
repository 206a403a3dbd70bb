// The leader's side of the lease that prevents a split brain between two Raft groups. When a group loses its
// majority, the survivors may start a new group in its place. The old majority may only be cut off, so it must
// have stopped acknowledging calls by then. This is not Raft's leader lease for reads: a whole group holds it,
// in storage outside the group, much as a Kubernetes controller holds a Lease object.
//
// - The *target* is that storage: the directory or bucket with the group's backups. It is the *arbiter*
//   (tie-breaker) between groups. A member's *setting* is the path or URL under which it reaches the target.
// - A *claim* is a numbered file in the target, written by compare-and-set. Each claim renews the *lease*,
//   which is the time during which no other group may take over. A claim *names* the voters that have the
//   *right* to take over once it has expired. A group is *replaced* when another has taken over its latest
//   claim.
// - The *lease record* is the state, replicated in the Raft log, from which claims are made. Its *round* is its
//   version: the index of the entry that set it. It lists the `named` voters, and the `needed` members, which
//   are all that some claim, even an older one, may still entitle to take over.
// - A *permit* lets one member acknowledge calls until a deadline. The leader gives permits to itself and to
//   the followers, and each member's `Gate` checks its permit before it answers a proposal, or a read that is not
//   local.
//
// Unlike an ordinary lease, this one can expire without stopping the group, so that an outage of the target is
// no outage of the service. From shortly before it expires, the leader asks every needed member for a
// *confirmation*, by which that member vouches that it will not take over for `times.confirmation`. It also asks
// for *waivers*, by which a member durably gives up its right to take over any claim up to a round. Once nobody is
// needed, the group is plain Raft.
//
// Safety rests on three rules. A voter is in the committed record as `needed` before any claim names it. A
// permit lasts only while the lease holds or all needed members have confirmed. And both times count from the
// sending of the request, so they end here before they end for anybody who waits for them. See
// docs/internals/forming.md, which also lists the exceptions: above all an operator's `quorate continue`, and a
// takeover by new instances while no named voter can be reached.
import { assert, expected, type NodeId, none, RaftError } from "@quorate/core";
import { type Clock, type InnerHost, innerOf, type Random, Scope } from "@quorate/runtime";
import type { ClaimRequest, Written } from "../backup/claims.ts";
import { lastNumberIn } from "../backup/layout.ts";
import { hasClaim, type TargetScan } from "../backup/rights.ts";
import {
  differenceIn,
  knows,
  type LeaderFacts,
  type LeaseRecord,
  markOf,
  nextRecord,
  noArbiterIn,
  type RecordedTerm,
} from "../rules/lease.ts";
import { times } from "../rules/limits.ts";
import { randomHex } from "../rules/origin.ts";
import { type PermitFacts, type Permit, permitOf } from "../rules/permit.ts";
import type { Policy } from "../rules/policy.ts";
import { type ClaimPlace, isLater } from "../rules/claim-history.ts";
import { needsLeaver, type SeenMember } from "../rules/voters.ts";
import type { Gate } from "./gate.ts";
import { decodeConfirmation, encodeLeaseMessage, type Grant, sentPermitOf } from "./messages.ts";
import { SharingCheck } from "./sharing.ts";
import type { Succession } from "./succession.ts";

/** What the holder of a lease needs from the leader's replica and instance. */
export interface HolderDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly policy: Policy;
  readonly gate: Gate;
  readonly link: Pick<InnerHost<never, unknown>, "node" | "ask" | "proposeLease" | "replica">;
  /**
   * The group's origin, which is its unique id, and its `standing`: what the member knows of its past claims. There,
   * `confirmed` is the latest claim that a leader is known to have written, and has nothing to do with the
   * confirmations of members.
   */
  readonly succession: Succession;
  /** The instance's backup target, if it has one. `setting` is the checksum of its path or URL. */
  readonly target: { readonly setting: number; scan(): Promise<TargetScan> } | undefined;
  /** Whether the member's setting for the target is unchanged since it last found or wrote a claim there. */
  readonly hasKeptTarget: boolean;
  /** Called when this leader has written a claim. */
  onWritten(): void;
  /** Returns the lease record, as far as the log is applied. */
  record(): LeaseRecord;
  members(): readonly SeenMember[];
  addressOf(id: NodeId): string | undefined;
  /** Whether the instance is *draining*: it has been ready for calls, and is shutting down gracefully. */
  isDraining(): boolean;
  /**
   * Called when this leader has appended a record that calls off the closing `id`. A *closing* is the shutdown
   * of the whole group, in which the last voters release the claim. This member must then not help to release
   * it.
   */
  onReopening(id: number): void;
  /** Called while `owesClaim` holds, so that the claim is written before the next regular renewal. */
  onClaimDue(): void;
}

/**
 * How the newest claim in the target compares with the leader's log. The log *knows* a claim of its own group
 * if the claim's *mark*, which is the position of its writer in the log, lies in this log's history.
 *
 * A claim that the log does not know means that this leader was deposed, or that all data directories were
 * rolled back, as to a snapshot of the disks. The leader stops giving permits, and waits for that claim's lease
 * to expire. If it can then still commit, it was not deposed, and marks the log as *restored*, which makes the
 * store raise its revisions and fencing tokens. The group goes on with the data of its directories. The newer
 * writes are lost to it, but the backups that have them are exempted from pruning.
 */
type ClaimComparison =
  // The leader has yet to read the target, or has no reason to think that the target is ahead of its log.
  | { readonly kind: "unread" | "known" }
  /** The log does not know the claim `number`. Once its lease `hasRunOut`, the log is to be marked as restored. */
  | { readonly kind: "unknown"; readonly number: number; readonly hasRunOut: boolean }
  /** The record of `round` marks the log as restored. Its commit also shows that this leader was not deposed. */
  | { readonly kind: "restored"; readonly number: number; readonly round: number };

/**
 * The pause between two polls, in milliseconds. While the holder waits for an entry to be applied, the pause
 * begins at `eagerMs` and backs off. Both values are empirical.
 */
const pollMs = 1000;
const eagerMs = 2;
/**
 * How long the demotion of members that are shutting down waits for the lease record to drop them, in
 * milliseconds. The value is empirical.
 */
const leaversMs = 500;

/**
 * Keeps the lease of a group for one term of its leader. It commits the lease records that `nextRecord` asks
 * for, collects confirmations and waivers, and gives out permits. It decides what each claim contains, and
 * `BackupWriter` writes the claims.
 */
export class LeaseHolder {
  /** Why claims name no voter, so that none could take over by itself, as of the last poll. The status shows it. */
  noArbiter: string | undefined;
  /** The text for a warning about instances that have another target than the leader, as of the last poll. */
  difference: string | undefined;
  readonly #deps: HolderDeps;
  readonly #sharing: SharingCheck;
  readonly #scope: Scope;
  readonly #term: RecordedTerm;
  readonly #startedAt: number;
  /** For each needed member, when the leader sent the last request that the member has confirmed. */
  readonly #confirmedAt = new Map<NodeId, number>();
  /** For each needed member, the round up to which it has waived its right to take over. */
  readonly #waived = new Map<NodeId, number>();
  /** For each member, the last request that it was sent. */
  readonly #asked = new Map<NodeId, { readonly at: number; readonly waives: number | undefined }>();
  /**
   * Whether the group may have changed targets, which can explain an old claim that its log does not know. It
   * is false if the group has just started with an unchanged setting, as it would on rolled-back directories.
   */
  readonly #mayHaveMoved: boolean;
  #comparison: ClaimComparison;
  /** When the lease expires. This time, like those of confirmations, is by the gate's clock. */
  #leaseUntil: number;
  /**
   * The last claim that this leader has written, unless its target has lost that claim since. `isTested` says
   * whether the target has been shown to have conditional writes, without which it cannot be an arbiter.
   */
  #written: (ClaimPlace & { readonly isTested: boolean }) | undefined;
  /**
   * Whether the target, when it was last read, lacked the group's latest claims, or was reached by a new
   * setting.
   */
  #isElsewhere = false;
  /** When the next claim is due. */
  #dueAt: number;
  /** Until when an operator's order to serve without the target is in force. */
  #orderedUntil = -Infinity;

  constructor(deps: HolderDeps) {
    const { term, lastIndex } = deps.link.node;
    assert(deps.link.node.role === "leader", "only a leader holds the lease");
    const { permit } = deps.gate;
    this.#deps = deps;
    this.#scope = new Scope(deps.clock);
    this.#sharing = new SharingCheck({
      clock: deps.clock,
      setting: deps.target?.setting,
      ask: (to, request, timeoutMs) => deps.link.ask(to, request, timeoutMs),
      onAnswer: () => this.wake(),
    });
    this.#term = {
      id: deps.policy.hasTarget ? randomHex(deps.random, 8) : "",
      term,
      from: lastIndex,
    };
    this.#startedAt = this.#dueAt = deps.clock.now();
    this.#comparison = { kind: permit.kind === "denied" ? "unread" : "known" };
    this.#mayHaveMoved = permit.kind !== "denied" || !deps.hasKeptTarget;
    this.#leaseUntil = permit.kind === "timed" ? permit.leaseUntil : -Infinity;
  }

  /** Whether this leader has committed a lease record of its own term, and so may write claims. */
  get mayClaim(): boolean {
    return this.#deps.record().terms.at(-1)?.id === this.#term.id;
  }

  /**
   * Whether a claim is due at once: the target lacks one of the current round, or `SharingCheck` needs a fresh
   * one.
   */
  get owesClaim(): boolean {
    return (
      this.mayClaim &&
      (this.#written?.round !== this.#deps.record().round || this.#sharing.needsClaim)
    );
  }

  /**
   * The round of the committed record that has marked the log as restored, until a claim records the restore.
   * That claim is due at once, since each new leader would otherwise pause the group and restore it again.
   */
  get restoredRound(): number | undefined {
    return this.#comparison.kind === "restored" && !this.#isOutdated
      ? this.#comparison.round
      : undefined;
  }

  /**
   * Whether the voters that the record names are about to change. Meanwhile a joining instance must not report
   * ready, since a rollout would then stop another. Until voters are named, the group would not survive the
   * loss of its majority. Until those that cannot stay named have waived, one crash could pause it.
   */
  get isNaming(): boolean {
    if (this.#deps.policy.kind !== "target") return false;
    const [record, facts] = [this.#deps.record(), this.#facts()];
    if (noArbiterIn(facts) !== undefined) return record.needed.length > 0;
    return this.owesClaim || !facts.isShared || nextRecord(record, facts) !== undefined;
  }

  /** Polls until `stop` is called, or until a leader without a target has nothing left to do. */
  async run(): Promise<void> {
    for (let pauseMs = 0; this.#scope.isRunning && !this.#isNeedless;) {
      const isWaiting = this.#poll();
      pauseMs = isWaiting ? Math.min(eagerMs + 1.25 * pauseMs, pollMs / 4) : 0;
      await this.#scope.idle(isWaiting ? pauseMs : pollMs);
    }
    this.#refresh();
  }

  /** Polls at once. */
  wake(): void {
    this.#scope.wake();
  }

  stop(): void {
    this.#scope.stop();
  }

  /** The member `id` has a new connection, and so may be a new process. */
  onConnected(id: NodeId): void {
    this.#sharing.onConnected(id);
  }

  /**
   * Records that an operator has ordered the group to serve without the target, with `quorate continue`. The
   * next record then needs nobody, at the risk of a split brain.
   */
  onOrder(): void {
    this.#orderedUntil = this.#deps.clock.now() + pollMs;
    this.wake();
  }

  /**
   * Call this before demoting members that are shutting down. Resolves once the record needs none of them and,
   * if the whole group is shutting down, allows the release of the claim. Waits for at most `leaversMs`.
   */
  async prepareLeaving(): Promise<void> {
    const { clock } = this.#deps;
    const waiting = new Scope(clock, undefined, leaversMs);
    while (this.#scope.isRunning && !this.#isNeedless && !waiting.isOverdue()) {
      const { members, isDraining, target, hasLease } = this.#facts();
      const awaitsLease = isDraining && this.mayClaim && target === "untried" && !hasLease;
      const isNeeded = needsLeaver(members, this.#deps.record().needed);
      if (!this.#poll() && !awaitsLease && !isNeeded) return;
      await waiting.sleep(2 * eagerMs);
    }
  }

  /**
   * Returns a member's permit and the news of the lease, for the *receipt*, which is the leader's answer to the
   * member's periodic report. `isDraining` is about that member. Returns undefined if no permit is required.
   */
  grant(isDraining: boolean): Grant | undefined {
    const {
      gate,
      link,
      succession: { standing, lostClaim },
    } = this.#deps;
    this.#refresh();
    const permit = sentPermitOf(this.#permit(isDraining), gate.clock.now());
    const restoredIndex = innerOf(link.replica).restoredIndex?.() ?? none;
    return (
      permit && {
        permit,
        writtenRound: this.#written?.round ?? none,
        restoredIndex,
        standing,
        lostClaim,
      }
    );
  }

  /** Compares the newest claim in a scan of the target with the group's log. */
  onScan(scan: TargetScan): void {
    assert(this.mayClaim, "a leader judges claims only by a record of its own term");
    const { origin, standing } = this.#deps.succession;
    // A local group only keeps backups in its target. File locks are its arbiter.
    if (this.#deps.policy.obeysTarget) this.#recognize(scan);
    const [record, { claim, seenMs }, number] = [this.#deps.record(), scan, lastNumberIn(scan)];
    const { round = none, mark } = claim?.lease ?? {};
    // A target that the group left long ago has a claim of a term that the record no longer lists. Such a claim
    // is older than the group's latest, and so is no sign of a rollback.
    const isForgotten =
      this.#mayHaveMoved &&
      round < (record.terms[0]?.from ?? none) &&
      isLater(standing.confirmed, { round, number });
    const isUnknown =
      claim?.origin === origin &&
      (Math.max(claim.index, round) > this.#deps.link.node.appliedIndex ||
        (mark !== undefined && !isForgotten && !knows(record, mark)));
    const before = this.#comparison;
    // A claim stays unknown once it was. Without a mark, it would pass as soon as the log grew beyond its
    // index.
    const isSame = "number" in before && before.number === number;
    if (isSame && before.kind === "restored") return;
    // This instance has seen the claim for `seenMs`, so its writer's lease of `holdMs` began at least that long
    // ago.
    const hasRunOut = seenMs >= (claim?.holdMs ?? 0);
    this.#comparison =
      isUnknown || isSame ? { kind: "unknown", number, hasRunOut } : { kind: "known" };
    this.#refresh();
    if (this.#comparison.kind === "unknown") this.wake();
  }

  /**
   * Returns the request for the claim that is to follow the one last given to `onScan`. Throws `unavailable`
   * if the leader may not write a claim yet.
   */
  claimRequest({ claim }: TargetScan): Pick<ClaimRequest, "lease" | "isRestore" | "onWritten"> {
    const deps = this.#deps;
    const [record, { node }] = [deps.record(), deps.link];
    assert(this.mayClaim, "I29: a leader claims only with a record of its own term");
    if (this.#isOutdated) throw outdated();
    if (this.#awaitsWaivers || this.#needsRound) throw elsewhere();
    const [closing, before] = [record.closing, claim?.lease?.closing];
    const lease = {
      round: record.round,
      voters: record.named.map((id) => ({ id, address: deps.addressOf(id) ?? "" })),
      voterCount: node.confState.voters.length,
      // If this is set, only an operator's order lets another group take the claim over.
      waits: deps.policy.waits || this.#sharing.withVerdict("differs").length > 0,
      // A member of 0.4.0 or earlier drops the record from its snapshots, and with it the terms that marks
      // refer to.
      mark: record.isMixed ? undefined : markOf(record, node),
      closing: closing && (before?.id === closing.id ? before : { id: closing.id, ended: [] }),
    };
    const [sentAt, onConfirmed] = [deps.gate.clock.now(), this.#sharing.onClaim()];
    const onWritten = (written: Written): void => {
      onConfirmed(written.standing.confirmed);
      this.#onWritten(written, sentAt);
    };
    return { lease, isRestore: this.#comparison.kind === "restored", onWritten };
  }

  /** Records that a claim which `claimRequest` has requested is the newest in the target, and extends the lease. */
  #onWritten({ standing, isTested }: Written, sentAt: number): void {
    const { clock, policy, succession } = this.#deps;
    this.#written = { isTested, ...standing.confirmed };
    succession.learn(standing);
    this.#comparison = { kind: "known" };
    this.#dueAt = clock.now() + policy.renewalMs;
    this.#isElsewhere = false;
    this.#leaseUntil = Math.max(this.#leaseUntil, sentAt + policy.holdMs);
    this.#deps.onWritten();
    this.wake();
  }

  /**
   * Whether the leader must collect waivers before it writes to this target. The needed members may watch the
   * former target, where a lease in this one would not keep them from taking over.
   */
  get #awaitsWaivers(): boolean {
    return this.#isElsewhere && this.#deps.record().needed.length > 0;
  }

  /**
   * Notes whether `scan` shows the target in which the needed members were named (the record's `home`), with
   * the group's latest claims. It may instead show another target, an emptied one, or an outdated clone.
   */
  #recognize(scan: TargetScan): void {
    const { succession, target } = this.#deps;
    const { origin, standing } = succession;
    const { home } = this.#deps.record();
    const isHome =
      home === undefined ||
      (home.settings.includes(target?.setting ?? 0) &&
        hasClaim(scan, origin, { round: home.round, number: 0 }));
    this.#isElsewhere = !isHome || !hasClaim(scan, origin, standing.confirmed);
    if (!this.#isElsewhere) return;
    this.#written = undefined;
    this.#sharing.reset();
    this.wake();
  }

  /**
   * Whether a new round must begin, because the target has lost claims and would reuse their numbers in this
   * round.
   */
  get #needsRound(): boolean {
    return (
      this.#isElsewhere &&
      this.#deps.succession.standing.confirmed?.round === this.#deps.record().round
    );
  }

  /** Whether the leader has applied all entries of earlier terms, so that its lease record is the latest. */
  get #isCurrent(): boolean {
    return this.#deps.link.node.appliedIndex >= this.#term.from;
  }

  /** Whether there is no target, and nothing is left in the record from a time when the group had one. */
  get #isNeedless(): boolean {
    const { needed, closing } = this.#deps.record();
    const isClear = needed.length === 0 && closing === undefined;
    return !this.#deps.policy.hasTarget && this.#isCurrent && isClear;
  }

  /** Whether the target has a claim that the log does not know, and the restore has yet to be committed. */
  get #isOutdated(): boolean {
    const comparison = this.#comparison;
    if (comparison.kind !== "restored") return comparison.kind === "unknown";
    return this.#deps.record().round < comparison.round;
  }

  /** Whether the node still leads in this term. The member learns of a change only a moment later. */
  get #isLeading(): boolean {
    const { role, term } = this.#deps.link.node;
    return this.#scope.isRunning && role === "leader" && term === this.#term.term;
  }

  /** Does what is due. Returns whether the holder waits for an entry to be applied. */
  #poll(): boolean {
    const deps = this.#deps;
    if (!this.#isLeading || deps.gate.isReplaced) return false;
    if (!this.#isCurrent) return true;
    const [record, facts, comparison] = [deps.record(), this.#facts(), this.#comparison];
    const { round } = facts;
    this.noArbiter = noArbiterIn(facts);
    this.difference = differenceIn(facts);
    this.#refresh();
    this.#askNeeded(record);
    if (this.owesClaim) {
      this.#dueAt = Math.min(this.#dueAt, deps.clock.now());
      deps.onClaimDue();
    }
    const restores = comparison.kind === "unknown" && comparison.hasRunOut;
    const next = restores || this.#needsRound ? { ...record, round } : nextRecord(record, facts);
    if (next === undefined) return comparison.kind === "restored" && this.#isOutdated;
    if (!deps.link.proposeLease(encodeLeaseMessage(next), restores ? round : undefined)) {
      return true;
    }
    if (restores) this.#comparison = { kind: "restored", number: comparison.number, round };
    if (record.closing !== undefined && next.closing !== record.closing) {
      deps.onReopening(record.closing.id);
    }
    return true;
  }

  /** Gathers the input of `nextRecord`. It also sends the questions of `SharingCheck` that are due. */
  #facts(): LeaderFacts {
    const deps = this.#deps;
    const members = deps.members();
    if (deps.policy.obeysTarget) this.#sharing.poll(members, deps.record().needed);
    const differing = this.#sharing.withVerdict("differs");
    const now = deps.clock.now();
    const tried = this.#written?.isTested === true ? "working" : "unconditional";
    const usual = this.#written === undefined ? "untried" : tried;
    // The target counts as failing only if the lease is also getting short, which a slow target prevents.
    const leaseMs = this.#leaseUntil - deps.gate.clock.now();
    const isFailing = now - this.#dueAt >= times.target && leaseMs < deps.policy.holdMs / 2;
    return {
      policy: deps.policy,
      term: this.#term,
      round: deps.link.node.lastIndex + 1,
      members,
      target: isFailing || this.#awaitsWaivers || differing.length > 0 ? "failing" : usual,
      awaitsFirstClaim: usual === "untried" && now - this.#startedAt < times.firstClaim,
      hasLease: leaseMs > 0,
      writtenRound: this.#written?.round ?? none,
      isShared: this.#sharing.isShared,
      settings:
        this.#written && deps.target ? [deps.target.setting, ...this.#sharing.settings] : [],
      differing,
      unableToRead: this.#sharing.withVerdict("unreadable"),
      waived: this.#waived,
      isDraining: deps.isDraining(),
      isOrdered: now < this.#orderedUntil,
    };
  }

  /** Asks for the waivers that are due, and for confirmations if the lease is about to run out. */
  #askNeeded({ round, named, needed }: LeaseRecord): void {
    const now = this.#deps.gate.clock.now();
    const isShort = this.#leaseUntil - now < times.confirmation + pollMs;
    for (const known of [this.#asked, this.#confirmedAt, this.#waived]) {
      for (const id of known.keys()) if (!needed.includes(id)) known.delete(id);
    }
    for (const id of needed) {
      const [waives, last] = [named.includes(id) ? undefined : round, this.#asked.get(id)];
      const isRepeat = last !== undefined && last.waives === waives && now - last.at < pollMs / 2;
      if (isRepeat || (waives === undefined && !isShort)) continue;
      this.#asked.set(id, { at: now, waives });
      void this.#ask(id, waives, now);
    }
  }

  /** Asks the member `id` for a confirmation, and for a waiver up to the round `waives` if that is given. */
  async #ask(id: NodeId, waives: number | undefined, sentAt: number): Promise<void> {
    const answer = await this.#deps.link
      .ask(id, encodeLeaseMessage({ kind: "confirm", waives }), times.confirmation)
      .then(decodeConfirmation)
      .catch(expected);
    if (answer instanceof RaftError) return;
    this.#confirmedAt.set(id, Math.max(sentAt, this.#confirmedAt.get(id) ?? -Infinity));
    this.#refresh();
    if (waives === undefined || !answer.hasWaived) return;
    this.#waived.set(id, waives);
    this.wake();
  }

  /** Gives the leader its own permit. */
  #refresh(): void {
    if (this.#isLeading) this.#deps.gate.set(this.#permit(this.#deps.isDraining()));
  }

  #permit(isDraining: boolean): Permit {
    const deps = this.#deps;
    const [record, now] = [deps.record(), deps.gate.clock.now()];
    const isOfClosing = record.closing?.voters.includes(deps.link.node.id) === true;
    const permit = permitOf({
      policy: deps.policy,
      now,
      term: this.#term.term,
      record,
      isCurrent: this.#isCurrent && this.#isLeading,
      leaseUntil: this.#leaseUntil,
      confirmedAt: this.#confirmedAt,
      denial: this.#denial(deps.clock.now()),
      mayDrain: isDraining && isOfClosing && deps.isDraining(),
    });
    assert(
      permit.kind === "denied" || !deps.gate.isReplaced,
      "I29: a replaced group gives no permit",
    );
    assert(permit.kind !== "timed" || !this.#isOutdated, "I28: an outdated log gives no permit");
    assert(
      permit.kind !== "timed" || permit.until <= now || this.#isLeading,
      "I29: a former leader gives no time",
    );
    return permit;
  }

  /** Returns why no permit may be given. A group that starts without its target serves after `times.target`. */
  #denial(now: number): PermitFacts["denial"] {
    if (this.#deps.gate.isReplaced) return "replaced";
    if (this.#isOutdated) return "outdated";
    return this.#comparison.kind === "unread" && now - this.#startedAt < times.target
      ? "unread"
      : undefined;
  }
}

function elsewhere(): RaftError {
  return new RaftError(
    "unavailable",
    "the backup target is not the one that the group has last used, or has lost files. The group uses it " +
      "as soon as all its voters answer",
  );
}

/** Returns the error of a member whose log does not know the newest claim of its own group. */
export function outdated(): RaftError {
  return new RaftError(
    "unavailable",
    "the backup target has a later state of this group than the log of this instance. If the group was " +
      "started from old copies of its directories, this passes within a minute",
  );
}
