import { expected, type NodeId, none, RaftError } from "@quorate/core";
import { type Clock, type InnerHost, type Random, Scope } from "@quorate/runtime";
import type { Wish, Written } from "../backup/claims.ts";
import { lastNumberIn } from "../backup/layout.ts";
import { hasClaim, type Survey } from "../backup/rights.ts";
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
import { type Grounds, type Permit, permitOf } from "../rules/permit.ts";
import type { Policy } from "../rules/policy.ts";
import { type ClaimPlace, isLater } from "../rules/standing.ts";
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
  readonly link: Pick<InnerHost<never, unknown>, "node" | "ask" | "proposeLease" | "restoredIndex">;
  readonly succession: Succession;
  /** The instance's backup target, if it has one, with the checksum of the setting for it. */
  readonly target: { readonly setting: number; survey(): Promise<Survey> } | undefined;
  /**
   * Whether the member's setting for the target is the one with which it has last found or written a claim.
   */
  readonly hasKeptTarget: boolean;
  /** Called when this leader has written a claim. */
  onWritten(): void;
  record(): LeaseRecord;
  members(): readonly SeenMember[];
  addressOf(id: NodeId): string | undefined;
  /** Whether the instance has been ready, and is leaving. */
  isDraining(): boolean;
  /** Called when this leader has appended a record without the closing `id`. */
  onReopening(id: number): void;
  /** Called when the target lacks a claim of the current round. */
  onClaimDue(): void;
}

/** What a leader has found in the target. */
type Finding =
  | { readonly kind: "unread" | "known" }
  /** The log does not know the claim `number`. If that `hasRunOut`, the log is to be marked as restored. */
  | { readonly kind: "unknown"; readonly number: number; readonly hasRunOut: boolean }
  /** The record of `round` marks the log so. Its commit also shows that this leader was not just deposed. */
  | { readonly kind: "restored"; readonly number: number; readonly round: number };

/** How often the holder polls, in milliseconds: usually, and at first while it waits for the log. */
const pollMs = 1000;
const eagerMs = 2;
/** How long the record may hold up the change that demotes leavers, in milliseconds. */
const leaversMs = 500;

/**
 * Keeps the lease of a group for one term of its leader. It commits the records that `nextRecord` asks for,
 * says what each claim contains, collects confirmations and waivers, and gives out permits.
 */
export class LeaseHolder {
  /** Why nobody is named, as of the last poll. */
  noArbiter: string | undefined;
  /** Which instances have another target, as of the last poll. */
  difference: string | undefined;
  readonly #deps: HolderDeps;
  readonly #sharing: SharingCheck;
  readonly #scope: Scope;
  readonly #term: RecordedTerm;
  readonly #startedAt: number;
  readonly #confirmedAt = new Map<NodeId, number>();
  readonly #waived = new Map<NodeId, number>();
  /** For each member, the last request that it was sent. */
  readonly #asked = new Map<NodeId, { readonly at: number; readonly waives: number | undefined }>();
  /** False if the group has just started with the target that it had, as directories from the past do. */
  readonly #mayHaveMoved: boolean;
  #finding: Finding;
  /** This time, like those of confirmations, is by the gate's clock. */
  #leaseUntil: number;
  /** The last claim that this leader has written, unless its target has lost that since. */
  #written: (ClaimPlace & { readonly isTested: boolean }) | undefined;
  /** Whether the target, when it was last read, was another than that of the group's latest claims. */
  #isElsewhere = false;
  /** From when on this leader owes the next claim. */
  #dueAt: number;
  #orderedUntil = -Infinity;

  constructor(deps: HolderDeps) {
    const { term, lastIndex } = deps.link.node;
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
    this.#finding = { kind: permit.kind === "denied" ? "unread" : "known" };
    this.#mayHaveMoved = permit.kind !== "denied" || !deps.hasKeptTarget;
    this.#leaseUntil = permit.kind === "timed" ? permit.leaseUntil : -Infinity;
  }

  /** Whether this leader has committed a round of its own, and so may write claims. */
  get mayClaim(): boolean {
    return this.#deps.record().terms.at(-1)?.id === this.#term.id;
  }

  /** Whether the target lacks a claim of the current round, or a voter needs a new one to look for. */
  get owesClaim(): boolean {
    return (
      this.mayClaim &&
      (this.#written?.round !== this.#deps.record().round || this.#sharing.needsClaim)
    );
  }

  /** The committed round that has marked the log as restored, for as long as no claim shows that. */
  get restoredRound(): number | undefined {
    return this.#finding.kind === "restored" && !this.#isOutdated ? this.#finding.round : undefined;
  }

  /**
   * Whether the names in the record are about to change. Until voters are named, the group would not survive
   * the loss of its majority. Until those that cannot stay named have waived, one crash could pause it.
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

  /** Records that a person has ordered a member to serve without the target. */
  onOrder(): void {
    this.#orderedUntil = this.#deps.clock.now() + pollMs;
    this.wake();
  }

  /** Resolves once no leaver is needed, and the last voters may release the claim, or after a moment. */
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

  /** Returns what the receipt of a member says about the lease. Undefined if the group is plain Raft. */
  grant(isDraining: boolean): Grant | undefined {
    const {
      gate,
      link,
      succession: { standing, lostClaim },
    } = this.#deps;
    this.#refresh();
    const permit = sentPermitOf(this.#permit(isDraining), gate.clock.now());
    const restoredIndex = link.restoredIndex?.() ?? none;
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

  /** Compares what the target has with the group's log. Call this only if `mayClaim`. */
  onSurvey(survey: Survey): void {
    const { origin, standing } = this.#deps.succession;
    if (this.#deps.policy.obeysTarget) this.#recognize(survey);
    const [record, { claim, seenMs }, number] = [this.#deps.record(), survey, lastNumberIn(survey)];
    const { round = none, mark } = claim?.lease ?? {};
    // A target that the group has left long ago has a claim of a term that the record no longer lists.
    const isForgotten =
      this.#mayHaveMoved &&
      round < (record.terms[0]?.from ?? none) &&
      isLater(standing.confirmed, { round, number });
    const isUnknown =
      claim?.origin === origin &&
      (Math.max(claim.index, round) > this.#deps.link.node.appliedIndex ||
        (mark !== undefined && !isForgotten && !knows(record, mark)));
    const before = this.#finding;
    // The log may outgrow a claim that has no mark, but does not come to know it by that.
    const isSame = "number" in before && before.number === number;
    if (isSame && before.kind === "restored") return;
    const hasRunOut = seenMs >= (claim?.holdMs ?? 0);
    this.#finding =
      isUnknown || isSame ? { kind: "unknown", number, hasRunOut } : { kind: "known" };
    this.#refresh();
    if (this.#finding.kind === "unknown") this.wake();
  }

  /**
   * Returns the claim that is to follow the one last given to `onSurvey`. Throws `unavailable` if none may.
   */
  wish({ claim }: Survey): Pick<Wish, "lease" | "isRestore" | "onWritten"> {
    const deps = this.#deps;
    const [record, { node }] = [deps.record(), deps.link];
    if (this.#isOutdated) throw outdated();
    if (this.#awaitsWaivers || this.#needsRound) throw elsewhere();
    const [closing, before] = [record.closing, claim?.lease?.closing];
    const lease = {
      round: record.round,
      voters: record.named.map((id) => ({ id, address: deps.addressOf(id) ?? "" })),
      voterCount: node.confState.voters.length,
      waits: deps.policy.waits || this.#sharing.withVerdict("differs").length > 0,
      mark: record.isMixed ? undefined : markOf(record, node),
      closing: closing && (before?.id === closing.id ? before : { id: closing.id, ended: [] }),
    };
    const [sentAt, onConfirmed] = [deps.gate.clock.now(), this.#sharing.onClaim()];
    const onWritten = (written: Written): void => {
      onConfirmed(written.standing.confirmed);
      this.#onWritten(written, sentAt);
    };
    return { lease, isRestore: this.#finding.kind === "restored", onWritten };
  }

  /** Records that a claim which `wish` has described is the newest in the target. */
  #onWritten({ standing, isTested }: Written, sentAt: number): void {
    const { clock, policy, succession } = this.#deps;
    this.#written = { isTested, ...standing.confirmed };
    succession.learn(standing);
    this.#finding = { kind: "known" };
    this.#dueAt = clock.now() + policy.renewalMs;
    this.#isElsewhere = false;
    this.#leaseUntil = Math.max(this.#leaseUntil, sentAt + policy.holdMs);
    this.#deps.onWritten();
    this.wake();
  }

  /** Whether the needed members must waive their right to one target before this leader writes to another. */
  get #awaitsWaivers(): boolean {
    return this.#isElsewhere && this.#deps.record().needed.length > 0;
  }

  /** Notes whether `survey` is of the target that has the group's latest claims, and not of a copy. */
  #recognize(survey: Survey): void {
    const { succession, target } = this.#deps;
    const { origin, standing } = succession;
    const { home } = this.#deps.record();
    const isHome =
      home === undefined ||
      (home.settings.includes(target?.setting ?? 0) &&
        hasClaim(survey, origin, { round: home.round, number: 0 }));
    this.#isElsewhere = !isHome || !hasClaim(survey, origin, standing.confirmed);
    if (!this.#isElsewhere) return;
    this.#written = undefined;
    this.#sharing.reset();
    this.wake();
  }

  /** Whether the target has lost claims, and would give out the numbers of this round a second time. */
  get #needsRound(): boolean {
    return (
      this.#isElsewhere &&
      this.#deps.succession.standing.confirmed?.round === this.#deps.record().round
    );
  }

  get #isCurrent(): boolean {
    return this.#deps.link.node.appliedIndex >= this.#term.from;
  }

  get #isNeedless(): boolean {
    const { needed, closing } = this.#deps.record();
    const isClear = needed.length === 0 && closing === undefined;
    return !this.#deps.policy.hasTarget && this.#isCurrent && isClear;
  }

  get #isOutdated(): boolean {
    const finding = this.#finding;
    if (finding.kind !== "restored") return finding.kind === "unknown";
    return this.#deps.record().round < finding.round;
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
    const [record, facts, finding] = [deps.record(), this.#facts(), this.#finding];
    const { round } = facts;
    this.noArbiter = noArbiterIn(facts);
    this.difference = differenceIn(facts);
    this.#refresh();
    this.#askNeeded(record);
    if (this.owesClaim) {
      this.#dueAt = Math.min(this.#dueAt, deps.clock.now());
      deps.onClaimDue();
    }
    const restores = finding.kind === "unknown" && finding.hasRunOut;
    const next = restores || this.#needsRound ? { ...record, round } : nextRecord(record, facts);
    if (next === undefined) return finding.kind === "restored" && this.#isOutdated;
    if (!deps.link.proposeLease(encodeLeaseMessage(next), restores ? round : undefined)) {
      return true;
    }
    if (restores) this.#finding = { kind: "restored", number: finding.number, round };
    if (record.closing !== undefined && next.closing !== record.closing) {
      deps.onReopening(record.closing.id);
    }
    return true;
  }

  #facts(): LeaderFacts {
    const deps = this.#deps;
    const members = deps.members();
    if (deps.policy.obeysTarget) this.#sharing.poll(members, deps.record().needed);
    const differing = this.#sharing.withVerdict("differs");
    const now = deps.clock.now();
    const tried = this.#written?.isTested === true ? "working" : "unconditional";
    const usual = this.#written === undefined ? "untried" : tried;
    // A target that is only slow keeps the lease from getting short.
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
    return permitOf({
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
  }

  #denial(now: number): Grounds["denial"] {
    if (this.#deps.gate.isReplaced) return "replaced";
    if (this.#isOutdated) return "outdated";
    return this.#finding.kind === "unread" && now - this.#startedAt < times.target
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
