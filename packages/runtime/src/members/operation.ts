import {
  isJoint,
  isMember,
  type LogIndex,
  type NodeId,
  none,
  quorum,
  RaftError,
  shown,
  type Term,
} from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { PlannedStep } from "../api/member-plan.ts";
import { abortedUntouched } from "../options/abort-signal.ts";
import type { MemberWish } from "../api/member-wish.ts";
import type { CallEnd, CallBody, ExtendCall } from "../calls/call.ts";
import { CatchUp, type CatchUpLook } from "./catch-up.ts";
import { type ChangeMembers, encodeChanged, encodeChangeMembers } from "./codec.ts";
import { checkUnchanged, planMembers, retelling } from "./plan.ts";
import { type Precedence, precedenceOf } from "./precedence.ts";
import { RestoreWait } from "./restore-wait.ts";
import { type Membership, memberOf } from "./table.ts";
import type { MemberChangeReport, MemberChangeWait } from "../api/observations.ts";
import type { CoreOf } from "../api/core.ts";

type UsedComponents = ComponentsWith<
  "network" | "peers" | "snapshots" | "calls" | "members" | "witnesses",
  CoreOf<"members">
>;

/**
 * What the operation is waiting for.
 *
 *     turn ──► catching-up ──► turn ──► applied ──► turn ──► … ──► over
 *                                                     └──► retired ──►
 *
 * `turn`: the core accepts one change at a time, and none before it has committed an entry in its term.
 */
type Waiting =
  | { readonly kind: "turn"; readonly since: number }
  | { readonly kind: "catching-up"; readonly catchUp: CatchUp }
  | { readonly kind: "applied"; readonly index: LogIndex }
  /**
   * The leader is excluded, and waits until a majority of the others knows. `changed` is the result of the
   * change.
   */
  | { readonly kind: "retired"; readonly changed: Uint8Array }
  | { readonly kind: "over" };

/** The codes with which the core says that a change can be proposed later. */
const postponing: ReadonlySet<string> = new Set([
  "leader_not_ready",
  "change_pending",
  "transferring",
  "busy",
]);

/**
 * One membership change, made by the leader step by step: each step starts once the previous one is applied.
 * After every step it plans again from the current state, so anyone can start it again at any point.
 *
 * The last entry changes nothing. It is needed because only a leader with a committed entry can be sure of
 * the current state, and because a node that has an entry which was appended after a change was applied
 * knows that the change is committed. So once the last entry is applied, a majority knows, and a removed
 * node can be switched off at once: nobody will ask for its vote. A leader that the change excludes can no
 * longer append: it continues to lead until a majority knows, and then the operation ends.
 */
export class MemberOperation implements CallBody {
  readonly #asked: ChangeMembers;
  readonly #reply: (result: Uint8Array | RaftError) => void;
  readonly #components: UsedComponents;
  /** Adds time to the timeout of the change. */
  readonly #extendCall: ExtendCall;
  /** An election timeout, in milliseconds: a round of catching up must take less than this. */
  readonly #electionTimeoutMs: number;
  readonly #term: Term;
  readonly #beganMs: number;
  #waiting: Waiting;
  /** What is left of a replacement once the old member is gone, which another change may bring about. */
  #addition: MemberWish | undefined;
  /** How many entries were proposed, and whether the last of them changes nothing. */
  #proposedCount = 0;
  #isClosing = false;
  /** The learners that have caught up. */
  #ready: readonly NodeId[] = [];
  /** What the leader knew when the learners began to catch up. */
  #firstLook: CatchUpLook | undefined;
  /** The wait for the state machines of the learners that are catching up. */
  #restoreWait: RestoreWait | undefined;
  /** Why the next step was postponed. */
  #postponement: RaftError | undefined;

  /** `reply` is called once, unless `end` is called first. */
  constructor(
    asked: ChangeMembers,
    components: UsedComponents,
    reply: (result: Uint8Array | RaftError) => void,
    extend: ExtendCall,
  ) {
    this.#asked = asked;
    this.#components = components;
    this.#reply = reply;
    this.#extendCall = extend;
    this.#electionTimeoutMs = components.options.electionTimeoutMs;
    this.#term = components.node.term;
    this.#beganMs = components.clock.now();
    this.#waiting = { kind: "turn", since: this.#beganMs };
  }

  get isOver(): boolean {
    return this.#waiting.kind === "over";
  }

  /** Whether this operation is taking steps, which only one may do at a time. */
  get hasTurn(): boolean {
    return !this.isOver && this.#waiting.kind !== "catching-up";
  }

  /** What the change is, and what it is waiting for; undefined once it is over. */
  get report(): MemberChangeReport | undefined {
    const { kind } = this.#asked.wish;
    const waiting = this.#report();
    const forMs = this.#components.clock.now() - this.#beganMs;
    return waiting && { kind, forMs, waiting };
  }

  /** Continues if possible: something has changed, or time has passed. */
  advance(): void {
    const { node } = this.#components;
    if (this.isOver) return;
    if (node.role !== "leader" || node.term !== this.#term) {
      const waiting = this.#waiting;
      const isTold = waiting.kind === "retired" && node.status().stepDownReason === "removed";
      this.#finish(isTold ? waiting.changed : this.#lost());
      return;
    }
    try {
      this.#advance();
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#finish(error.code === "not_leader" ? this.#lost() : error);
    }
  }

  /**
   * Another change was asked for. Ends this one if it waits for nodes that are silent: it might wait in vain,
   * and the other change may be the one that helps. Since a restore may hang, a change that waits for one
   * also gives way to some others. Returns whether `other` may begin.
   */
  giveWay(other: MemberWish): boolean {
    const waiting = this.#waiting;
    const cause = this.#postponement;
    const reason = "another change was asked for";
    if (waiting.kind === "catching-up") {
      const precedence = this.#precedenceOf(other, waiting.catchUp);
      if (precedence !== "displaces") return precedence === "runs-beside";
      this.#finish(this.#catchUpFailed(waiting.catchUp, this.#look(), reason));
    } else if (waiting.kind === "turn" && cause?.code === "unavailable") {
      // Only the step that changes the voters waits for this reason, and earlier steps merely add learners.
      const [code, when] =
        this.#proposedCount === 0
          ? (["unavailable", "before this one could begin"] as const)
          : ([
              "catch_up_failed",
              "before the voters could change, so a new member stays a learner",
            ] as const);
      this.#finish(new RaftError(code, `${reason} ${when}: ${cause.reason}`, { cause }));
    }
    return this.isOver;
  }

  end(why: CallEnd, cause: unknown = this.#postponement): RaftError | undefined {
    const waiting = this.#waiting;
    this.#waiting = { kind: "over" };
    if (why === "deadline" && waiting.kind === "catching-up") {
      return this.#catchUpFailed(waiting.catchUp, this.#look(), "time ran out");
    }
    const obstacle = why === "deadline" && waiting.kind === "turn" ? this.#postponement : undefined;
    if (this.#proposedCount > 0 && obstacle !== undefined) {
      const reason = `time ran out between two steps of the change: ${obstacle.reason}`;
      return new RaftError("deadline_exceeded", reason, { cause: obstacle });
    }
    if (this.#proposedCount > 0 || why === "stopped") return undefined;
    if (why === "aborted") return abortedUntouched("aborted before the change could begin", cause);
    const options = cause === undefined ? {} : { cause };
    // In addition to the cause, which is not sent to other nodes.
    const detail = cause instanceof RaftError ? `: ${cause.reason}` : "";
    const reason = `time ran out before the change could begin${detail}`;
    return new RaftError("unavailable", reason, options);
  }

  #advance(): void {
    let since = this.#components.clock.now();
    switch (this.#waiting.kind) {
      case "applied":
        if (this.#components.node.appliedIndex < this.#waiting.index) return;
        break;
      case "catching-up": {
        const { catchUp } = this.#waiting;
        this.#checkJoined(catchUp.ids);
        this.#checkWitnesses(catchUp.ids);
        const look = this.#look();
        const state = catchUp.look(look);
        if (state === "failed") throw this.#catchUpFailed(catchUp, look, "the log grows too fast");
        const mayVote = this.#mayVote(catchUp.ids);
        const haveRestored = this.#haveRestored(catchUp.ids, look, state === "done");
        if (state === "going-on") return;
        if (!mayVote || !haveRestored || this.#components.members.isTurnTaken) {
          // By the time they answer, they may be behind again.
          const again = new CatchUp(catchUp.ids, this.#electionTimeoutMs, look);
          this.#waiting = { kind: "catching-up", catchUp: again };
          return;
        }
        this.#ready = catchUp.ids;
        this.#restoreWait = undefined;
        break;
      }
      case "retired":
      case "over":
        return;
      case "turn":
        since = this.#waiting.since;
        break;
    }
    this.#waiting = { kind: "turn", since };
    this.#takeTurn(since);
  }

  /** Takes the next step, which has been due `since` that time, if it can be taken. */
  #takeTurn(since: number): void {
    const { node } = this.#components;
    if (node.confIndex > node.appliedIndex) {
      const detail = "the state is being restored, and what is known of the members with it";
      this.#postponement = new RaftError("leader_not_ready", detail);
      return;
    }
    const membership = this.#components.members.informed();
    if (this.#proposedCount === 0) {
      checkUnchanged(this.#components.members.changedIndex, this.#asked.ifIndex);
      const refusal = this.#components.calls.admission.refusal();
      if (refusal !== undefined) throw refusal;
    }
    // The leader leaves the joint configuration automatically.
    if (isJoint(membership.confState) && membership.confState.autoLeave) return;
    const [step] = this.#plan(membership);
    if (step !== undefined) {
      this.#isClosing = false;
      const missing = step.catchUp.filter((id) => !this.#ready.includes(id));
      if (missing.length > 0) this.#catchUp(step);
      else if (this.#isBorne(step, since) && this.#keepsEntries(step)) this.#propose(step.change);
      return;
    }
    const changed = encodeChanged({ membership, index: node.appliedIndex });
    if (this.#isClosing) {
      this.#finish(changed);
    } else if (membership.confState.voters.includes(node.id)) {
      this.#isClosing = true;
      this.#propose(retelling(membership.confState, membership.table));
    } else {
      this.#waiting = { kind: "retired", changed };
    }
  }

  /** The steps that remain. Throws `invalid_change` if the change has become impossible. */
  #plan(membership: Membership): readonly PlannedStep[] {
    const { wish } = this.#asked;
    if (wish.kind !== "replace") return planMembers(membership, wish, none).steps;
    const rest = isMember(membership.confState, wish.id) ? wish : (this.#addition ?? wish);
    const { steps, confState } = planMembers(membership, rest, none);
    const as = confState.voters.includes(wish.by.id) ? "voter" : "learner";
    this.#addition = { ...wish.by, kind: "add", as };
    return steps;
  }

  #catchUp({ catchUp: ids }: PlannedStep): void {
    const look = this.#look();
    this.#firstLook = look;
    const catchUp = new CatchUp(ids, this.#electionTimeoutMs, look);
    this.#waiting = { kind: "catching-up", catchUp };
    // Members that have the whole log need not wait for news of it.
    this.#advance();
  }

  /**
   * Refuses nodes that did not join, but began with a group of their own. They are known once they connect,
   * which is before they can acknowledge anything.
   */
  #checkJoined(ids: readonly NodeId[]): void {
    const id = ids.find((each) => this.#components.members.isForeign(each));
    if (id === undefined) return;
    throw new RaftError(
      "invalid_change",
      `node ${id} did not join this group, but was first started as a member of another: remove it, and ` +
        "add a node with another id and an empty disk, which is first started to join",
    );
  }

  /** Refuses a witness that the group cannot take, also because it would be a second one. */
  #checkWitnesses(ids: readonly NodeId[]): void {
    const rules = this.#components.witnesses.keeper;
    if (rules === undefined) return;
    const refusal = ids.map((id) => rules.checkWitness(id)).find((each) => each !== undefined);
    if (refusal !== undefined) throw refusal;
    this.#plan(this.#components.members.informed());
  }

  /** Whether every entry is on enough machines after `step`, although a witness may lack it. May pause commands. */
  #keepsEntries({ confState: { voters } }: PlannedStep): boolean {
    const before = this.#components.node.confState.voters;
    if (voters.length === before.length && voters.every((id) => before.includes(id))) return true;
    const objection = this.#components.witnesses.keeper?.checkVoters(voters);
    this.#postponement = objection ?? this.#postponement;
    return objection === undefined;
  }

  /** Whether all of `ids` are known to be able to apply the log. Refuses one that is known not to be. */
  #mayVote(ids: readonly NodeId[]): boolean {
    const verdicts = ids.map((id) => this.#components.members.checkVoter(id));
    const refusal = verdicts.find((verdict) => verdict instanceof RaftError);
    if (refusal !== undefined) throw refusal;
    return !verdicts.includes("wait");
  }

  /**
   * Whether the state machines of `ids` are ready. They are asked once they `haveLog`, or earlier if that
   * takes long, since a restore may be the reason.
   */
  #haveRestored(
    ids: readonly NodeId[],
    { now, matchIndexOf }: CatchUpLook,
    haveLog: boolean,
  ): boolean {
    const { isResumed = false } = this.#asked;
    // A restore can block the learner before the acknowledgement of its snapshot has left.
    const receivedIndexOf = (id: NodeId): LogIndex =>
      Math.max(matchIndexOf(id), this.#components.snapshots.sender.deliveredIndex(id));
    const takesLong =
      now - this.#beganMs >= this.#electionTimeoutMs &&
      ids.some((id) => receivedIndexOf(id) > none);
    if (haveLog || takesLong || isResumed) {
      const extend = (ms: number): void => this.#extend(ms);
      const hasReceived = (id: NodeId): boolean =>
        receivedIndexOf(id) > (this.#firstLook?.matchIndexOf(id) ?? none);
      const mayBeRestoring = isResumed || ids.some(hasReceived);
      this.#restoreWait ??= new RestoreWait(this.#components, ids, now, mayBeRestoring, extend);
    }
    if (haveLog) this.#restoreWait?.onCaughtUp(now);
    this.#restoreWait?.look(now);
    return this.#restoreWait?.awaited.length === 0;
  }

  #extend(ms: number): void {
    const { wish, ifIndex, isTimeoutFixed } = this.#asked;
    if (isTimeoutFixed === true) return;
    // The steps that this change has taken itself must not make the next leader refuse it.
    const isPast = ifIndex !== undefined && this.#proposedCount > 0;
    const index = isPast ? this.#components.node.appliedIndex : ifIndex;
    this.#extendCall(ms, encodeChangeMembers({ wish, ifIndex: index, isResumed: true }));
  }

  #precedenceOf(other: MemberWish, catchUp: CatchUp): Precedence {
    const { clock, network } = this.#components;
    const electionTimeoutMs = this.#electionTimeoutMs;
    const now = clock.now();
    const wait = this.#restoreWait;
    const isLong = wait?.describe() !== undefined && now - wait.beganAt >= electionTimeoutMs;
    if (isLong && catchUp.ids.every((id) => network.contacts.seemsRunning(id))) {
      return precedenceOf(other, this.#asked, catchUp.ids);
    }
    return catchUp.isStalled(now) ? "displaces" : "is-refused";
  }

  /**
   * Whether a majority of the voters after `step` was recently heard from. Without one, the group could
   * commit nothing more, not even to undo the change. A voter that has just died still counts as heard from,
   * so before a vote is taken away, that majority must also answer a question that was asked `since` then.
   */
  #isBorne({ confState: { voters } }: PlannedStep, since: number): boolean {
    const { node, peers } = this.#components;
    const { hears } = this.#look();
    const others = voters.filter((id) => id !== node.id);
    const spareCount = voters.length - quorum(voters.length);
    const describe = (ids: readonly NodeId[], state: string): string =>
      `${ids.length} of ${voters.length} voters after it ${state}: ${ids.join(", ")}`;
    const silent = others.filter((id) => !hears(id));
    if (silent.length > spareCount) {
      this.#postponement = new RaftError("unavailable", describe(silent, "are silent"));
      return false;
    }
    if (node.confState.voters.every((id) => voters.includes(id))) return true;
    const awaited = others.filter(
      (id) => peers.reports.poll(id, since) === undefined || !hears(id),
    );
    if (awaited.length <= spareCount) return true;
    // This is no `unavailable`, since every such change waits here, and must not give way to another.
    this.#postponement = new RaftError("leader_not_ready", describe(awaited, "have not answered"));
    return false;
  }

  #propose(change: PlannedStep["change"]): void {
    let index: LogIndex;
    try {
      index = this.#components.node.proposeChange(change);
    } catch (error) {
      if (!(error instanceof RaftError) || !postponing.has(error.code)) throw error;
      this.#postponement = error;
      this.#isClosing = false;
      return;
    }
    this.#proposedCount += 1;
    this.#postponement = undefined;
    this.#components.witnesses.keeper?.onChangeProposed();
    this.#waiting = { kind: "applied", index };
    this.#components.loop.wake();
  }

  #report(): MemberChangeWait | undefined {
    const waiting = this.#waiting;
    switch (waiting.kind) {
      case "turn":
        return { kind: "turn", reason: this.#postponement?.reason };
      case "catching-up": {
        const { ids } = waiting.catchUp;
        const reason = this.#restoreWait?.describe() ?? waiting.catchUp.describe(this.#look());
        return { kind: "catching-up", ids, reason };
      }
      case "applied":
        return { kind: "applied", index: waiting.index };
      case "retired":
        return { kind: "retired" };
      case "over":
        return undefined;
    }
  }

  #look(): CatchUpLook {
    const { progress, last } = this.#components.node.status();
    return {
      lastIndex: last.index,
      matchIndexOf: (id) => progress.find((peer) => peer.id === id)?.matchIndex ?? none,
      hears: (id) =>
        !this.#components.network.isAway(id) &&
        progress.some((peer) => peer.id === id && peer.recentlyActive),
      now: this.#components.clock.now(),
    };
  }

  #catchUpFailed(catchUp: CatchUp, look: CatchUpLook, reason: string): RaftError {
    const unfinished = this.#restoreWait?.describe();
    if (unfinished !== undefined) {
      const remedy = "check that it still runs and what it warns of, then ask again, or remove it";
      return new RaftError(
        "catch_up_failed",
        `${reason}, and ${unfinished}; it stays a learner: ${remedy}`,
      );
    }
    const receiver = this.#components.node
      .status()
      .progress.find(
        ({ id, kind }) => kind === "snapshot" && catchUp.ids.includes(id) && look.hears(id),
      );
    if (receiver !== undefined) {
      return new RaftError(
        "catch_up_failed",
        `${reason}, and node ${receiver.id} is still receiving a snapshot; it stays a learner, and the ` +
          "transfer goes on: ask again, with a longer timeoutMs for a large state",
      );
    }
    const { table } = this.#components.members.informed();
    const addresses = catchUp.ids.map((id) => memberOf(table, id)?.address ?? "");
    return new RaftError(
      "catch_up_failed",
      `${reason}, and ${catchUp.describe(look)}; it stays a learner: make sure that it is running and can ` +
        `be reached at ${addresses.map(shown).join(", ")}, then ask again`,
    );
  }

  #lost(): RaftError {
    const { leader, id } = this.#components.node;
    if (this.#proposedCount === 0) {
      return new RaftError("not_leader", `node ${id} is no longer the leader`, { leader });
    }
    return new RaftError(
      "leadership_lost",
      `node ${id} lost leadership during the change: ask for the same change again`,
      { leader },
    );
  }

  #finish(result: Uint8Array | RaftError): void {
    this.#waiting = { kind: "over" };
    this.#reply(result);
  }
}
