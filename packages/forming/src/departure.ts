import { inSection, type NodeId, RaftError } from "@quorate/core";
import { type Clock, type InstanceLife, Scope, type Timer } from "@quorate/runtime";
import { backupTimes } from "./backup/limits.ts";
import type { Backups } from "./backups.ts";
import type { Member } from "./member.ts";
import { type Leaver, stepOfLeaver } from "./rules/leaver.ts";
import { times } from "./rules/limits.ts";
import type { Policy } from "./rules/policy.ts";

/** What leaving needs from the instance. */
export interface DepartureDeps<Query, Answer> {
  readonly clock: Clock;
  readonly policy: Policy;
  readonly life: InstanceLife;
  /** Ends when the instance stops. */
  readonly scope: Scope;
  readonly backups: Backups<Query, Answer> | undefined;
  member(): Member<Query, Answer> | undefined;
  warn(error: RaftError): void;
  /** Called when the group no longer depends on the instance. */
  onLeft(): void;
}

/** How far an instance has come in leaving. Each stage includes the one before it. */
type Stage =
  | { readonly kind: "staying" }
  | { readonly kind: "leaving"; readonly left: Promise<void> }
  | { readonly kind: "finishing"; readonly left: Promise<void>; readonly finished: Promise<void> };

/** Carries out `Instance.leave` and `Instance.finish`. */
export class Departure<Query, Answer> {
  /** Whether the platform is ending the instance, and will start a replacement. */
  isEvicted = false;
  readonly #deps: DepartureDeps<Query, Answer>;
  #stage: Stage = { kind: "staying" };
  /** A warning about the member's vote, which the final backup may still make needless. */
  #withheld: { readonly warning: RaftError; readonly timer: Timer } | undefined;

  constructor(deps: DepartureDeps<Query, Answer>) {
    this.#deps = deps;
  }

  get isLeaving(): boolean {
    return this.#stage.kind !== "staying";
  }

  leave(): Promise<void> {
    if (this.#stage.kind === "staying") this.#stage = { kind: "leaving", left: this.#leave() };
    return this.#stage.left;
  }

  finish(): Promise<void> {
    const left = this.leave();
    if (this.#stage.kind !== "finishing") {
      this.#stage = { kind: "finishing", left, finished: this.#finish(left) };
    }
    return this.#stage.finished;
  }

  async #leave(): Promise<void> {
    const { backups } = this.#deps;
    const member = this.#deps.member();
    if (member === undefined) return;
    member.reporter.hurry();
    backups?.onLeaving();
    const isReleased = await this.#release(member, { wasReleased: false });
    await backups?.afterLeaving();
    if (isReleased) this.#deps.onLeft();
  }

  async #finish(left: Promise<void>): Promise<void> {
    const { clock, life, backups } = this.#deps;
    const leaving = Promise.all([left, this.#leaveAgain()]);
    // If the instance is killed instead, the heartbeats of its jobs go with their lease, and its session
    // expires two minutes after its last use. The record of its typed commands is dropped with the next
    // such record after its removal.
    await Promise.all([new Scope(clock).within(times.lastWork, life.stopWork()), leaving]);
    if (this.#deps.member()?.isInTouch === true) await life.closeSessions(times.lastWrite);
    const hasEnded = (await backups?.finish()) === true;
    this.#withheld?.timer.cancel();
    if (this.#withheld !== undefined && !hasEnded) this.#deps.warn(this.#withheld.warning);
  }

  /**
   * Asks the leader again if this member was allowed to end as a voter because nobody could replace it.
   * Another instance may have joined since.
   */
  async #leaveAgain(): Promise<void> {
    const member = this.#deps.member();
    if (member?.reporter.mayGo !== true || !member.isVoter || this.#deps.policy.dataDirLasts) {
      return;
    }
    member.reporter.askAgain();
    await this.#release(member, { wasReleased: true });
  }

  /** Waits for the leader to let the instance go, and returns whether it did. */
  async #release(
    first: Member<Query, Answer>,
    { wasReleased }: Pick<Leaver, "wasReleased">,
  ): Promise<boolean> {
    const { clock, scope, policy } = this.#deps;
    for (const beganAt = clock.now(); scope.isRunning; await new Scope(clock).sleep(10)) {
      // The instance may have joined again meanwhile.
      const member = this.#deps.member() ?? first;
      const { replica, lease, reporter, isVoter, reachesMajority } = member;
      const isLeaderless = member.contact === "leaderless";
      const step = stepOfLeaver({
        waitedMs: clock.now() - beganAt,
        mayGo: reporter.mayGo,
        isCaughtUp: reporter.isCaughtUp,
        isNeeded: !member.isReplaced && (isVoter || lease.record.needed.includes(replica.id)),
        isEvicted: this.isEvicted,
        ...{ policy, wasReleased, isLeaderless, reachesMajority },
      });
      if (step === "overdue") this.#warnOfVote(member, overdue(replica.id, policy));
      if (step === "cut-off") this.#warnOfVote(member, cutOff(replica.id));
      if (step !== "wait") return step === "released";
    }
    return false;
  }

  /**
   * Warns that `member` ends with its vote. If the whole group is ending, the next one starts from the final
   * backup and needs no vote. So the warning waits for that backup, but not until the platform kills the process.
   */
  #warnOfVote(member: Member<Query, Answer>, warning: RaftError): void {
    if (!member.lease.isClosing) return this.#deps.warn(warning);
    this.#withheld ??= {
      warning,
      timer: this.#deps.clock.setTimer(backupTimes.lastWarning, () => {
        this.#withheld = undefined;
        this.#deps.warn(warning);
      }),
    };
  }
}

function cutOff(id: NodeId): RaftError {
  return inSection(
    "an-instance-does-not-shut-down-gracefully",
    new RaftError(
      "unavailable",
      `node ${id} shuts down without having handed over its vote, because it reaches no leader. The group ` +
        'may then lack a majority. Run "npx --no-install quorate status" in another instance before you stop the next one',
    ),
  );
}

function overdue(id: NodeId, { leaveWaitMs }: Policy): RaftError {
  return inSection(
    "an-instance-does-not-shut-down-gracefully",
    new RaftError(
      "deadline_exceeded",
      `node ${id} has waited ${leaveWaitMs / 1000} s for another instance to replace it as a voter, ` +
        "and now leaves without a replacement. The group may then lack a majority. Stop an instance " +
        "only once its replacement is ready",
    ),
  );
}
