import {
  expected,
  isJoint,
  isMember,
  type LogIndex,
  type NodeId,
  RaftError,
  type Term,
} from "@quorate/core";
import {
  type Clock,
  type InnerHost,
  innerOf,
  isLarge,
  type ReplicaStatus,
  Scope,
} from "@quorate/runtime";
import { Admissions, lastIdOf } from "./admissions.ts";
import { Health, type HealthDeps } from "./health.ts";
import type { LeaseHolder } from "./lease/holder.ts";
import type { MemberLease } from "./lease/member.ts";
import type { Receipt, Report, Roster } from "./messages.ts";
import { type RosterDeps, RosterDraft } from "./roster.ts";
import { times } from "./rules/limits.ts";
import type { Policy } from "./rules/policy.ts";
import { mayBeReady, mayGo, planVoters, type SeenMember } from "./rules/voters.ts";

/** What the autopilot needs from the leader's replica and instance. */
export interface AutopilotDeps
  extends
    Pick<InnerHost<never, unknown>, "replica" | "node" | "prepareSnapshot">,
    HealthDeps,
    RosterDeps {
  readonly clock: Clock;
  readonly policy: Policy;
  readonly lease: MemberLease;
  /** Ends when the member stops. It bounds the short waits that the end of a term does not cut short. */
  readonly memberScope: Scope;
}

/**
 * How often the leader polls its members, in milliseconds: usually, in a calm group, and in a large calm
 * one.
 */
const pollMs = 250;
const calmMs = 1000;
const largeMs = 2000;
/**
 * How long the leader waits for more members to leave after the first, and how long it waits for the first
 * reports of its term, in milliseconds.
 */
const gatherMs = 30;
const firstReportsMs = 300;
/** How long a configuration change may take, in election timeouts. Any new voter has caught up already. */
const changeTimeouts = 3;
/** How long a joining instance waits for the leader to take a snapshot for it, in milliseconds. */
const snapshotMs = 1000;

/**
 * Keeps the configuration of a group as `planVoters` wants it, for one term of its leader. It admits
 * instances, promotes and demotes members, and lets leaving members go. It stores nothing but the
 * configuration in the log, since members repeat their reports to every new leader.
 *
 * A leaving member passes through these states:
 *
 * - **held:** its report waits in `#held` for the end of the next pass. If that pass does not release the
 *   member, the receipt says so, and the member reports again.
 * - **released:** a configuration that allows it to end is committed. Its next receipt has `mayGo`.
 * - **notified:** that receipt has been sent. A later report without `mayGo` asks for a new decision, and
 *   the member is held again.
 */
export class Autopilot {
  readonly term: Term;
  readonly #deps: AutopilotDeps;
  readonly #scope: Scope;
  readonly #health: Health;
  readonly #holder: LeaseHolder;
  readonly #draft: RosterDraft;
  readonly #admissions = new Admissions();
  /** The last index at the start of the term. It covers all that earlier leaders have committed. */
  readonly #startIndex: LogIndex;
  readonly #startedAt: number;
  /** The leaving members that may end. */
  readonly #released = new Map<NodeId, { isNotified: boolean }>();
  /** For each leaving member whose report waits for the end of a pass, the function that ends the wait. */
  readonly #held = new Map<NodeId, () => void>();
  /** The members that the change in progress removes from the group. */
  #removing: readonly NodeId[] = [];
  /** Whether a change of the voters is in progress. It ends only once a majority knows of it. */
  #isSwapping = false;
  #isCalm = false;

  /** `roster` is the last one from the previous leader. It is used for members that have yet to report. */
  constructor(deps: AutopilotDeps, roster: Roster) {
    this.#deps = deps;
    this.#health = new Health(deps);
    this.#holder = deps.lease.lead(() => this.#observe());
    this.#draft = new RosterDraft(deps, roster);
    this.#scope = new Scope(deps.clock);
    this.term = deps.node.term;
    this.#startIndex = deps.replica.status().last.index;
    this.#startedAt = deps.clock.now();
  }

  get roster(): Roster {
    return this.#draft.roster;
  }

  /** Whether all members have been healthy for a while, and none is leaving. */
  get isCalm(): boolean {
    return this.#isCalm;
  }

  /** Runs passes over the members, and keeps the lease, until `stop` is called. It then resolves. */
  async run(): Promise<void> {
    await Promise.all([this.#runPasses(), this.#holder.run()]);
  }

  async #runPasses(): Promise<void> {
    const { clock, node } = this.#deps;
    const task = innerOf(this.#deps.replica).background?.task("change-members");
    while (this.#scope.isRunning) {
      const isUnderWay = await this.#pass().catch(expected);
      // The passes do not back off, since they also watch the health of the members.
      if (isUnderWay instanceof RaftError) task?.fail(isUnderWay);
      else task?.clear();
      this.#removing = [];
      this.#isSwapping = false;
      this.#answerHeld();
      const idleMs = isLarge(node.confState) ? largeMs : calmMs;
      const pauseMs = isUnderWay === true ? 10 : this.#isCalm ? idleMs : pollMs;
      const asleepAt = clock.now();
      await this.#scope.idle(pauseMs);
      if (clock.now() - asleepAt > pauseMs + 1000) this.#health.restart(clock.now());
      if (this.#held.size > 0) await this.#deps.memberScope.sleep(gatherMs);
    }
  }

  /** Begins the next pass at once. */
  wake(): void {
    this.#holder.wake();
    this.#scope.wake();
  }

  /** Whether the member `id` answers this leader, or is the leader itself. */
  isResponsive(id: NodeId): boolean {
    return this.#observe().some((member) => member.id === id && member.isResponsive);
  }

  stop(): void {
    this.#scope.stop();
    this.#deps.lease.resign();
    this.#admissions.refuse(notLeading());
    this.#answerHeld();
  }

  /** Resolves with the id of the instance at `address`: `knownId` if that is still a member, or a new one. */
  async admit(address: string, knownId: NodeId | undefined): Promise<NodeId | RaftError> {
    const view = this.#deps.replica.members.list();
    if (!this.#scope.isRunning) return notLeading();
    if (knownId !== undefined && view.members.some(({ id }) => id === knownId)) return knownId;
    // This leader has been deposed, since only a later one can have given out such an id.
    if (knownId !== undefined && knownId > lastIdOf(view)) return notLeading();
    this.#scope.wake();
    const admitted = this.#admissions.enter(address);
    // A new process applies a long log slowly, so it gets a recent snapshot instead.
    // The snapshot must exist before the answer: the instance then connects, and is sent whatever there is.
    await this.#deps.memberScope.within(snapshotMs, this.#deps.prepareSnapshot()).catch(expected);
    return admitted;
  }

  /** Answers a member's report. Rejects with `unavailable` until this leader knows what is committed. */
  async onReport(report: Report): Promise<Receipt> {
    const { clock, node } = this.#deps;
    const { id, isLeaving } = report;
    if (!this.#health.hasReported(id) || report.isStarting === true) this.#holder.wake();
    this.#health.onReport(report, clock.now());
    const { succession } = this.#deps.lease;
    if (report.isReplaced === true) succession.onReported(report.lostClaim);
    if (report.isBidding === true) succession.bidders.add(id);
    else succession.bidders.delete(id);
    if (report.isOrdered === true) this.#holder.onOrder();
    const asksAgain = this.#released.get(id)?.isNotified === true && !report.mayGo;
    if (!isLeaving || asksAgain) this.#released.delete(id);
    if (isLeaving && !this.#released.has(id) && this.#scope.isRunning) {
      this.#held.get(id)?.();
      const pass = new Promise<void>((resolve) => void this.#held.set(id, resolve));
      this.#scope.wake();
      await pass;
      // If the leader itself is leaving, the other members must receive their receipts before it ends.
      if (id === node.id) await this.#deps.memberScope.sleep(gatherMs);
    }
    const { commitIndex } = node;
    if (commitIndex < this.#startIndex) throw notLeading();
    // A receipt would make a restarted instance ready under an id that it is about to lose.
    if (!isLeaving && (this.#removing.includes(id) || !isMember(node.confState, id))) {
      throw new RaftError("unavailable", `node ${id} is being removed from the group`);
    }
    const mustWait = report.isStarting === true && !this.#mayBeReady(id);
    const { roster, checksum } = this.#draft;
    const release = this.#released.get(id);
    if (release !== undefined) release.isNotified = true;
    const grant = this.#holder.grant(isLeaving && report.isStarting !== true);
    const isPaused =
      grant !== undefined && (grant.permit.kind === "denied" || grant.permit.forMs === 0);
    return {
      commitIndex,
      mayGo: release !== undefined,
      mustWait,
      grant,
      assuredAgoMs: isPaused && report.policy === undefined ? 2 ** 31 : undefined,
      checksum,
      roster: report.checksum === checksum ? undefined : roster,
    };
  }

  #mayBeReady(id: NodeId): boolean {
    const isChanging = this.#isSwapping || isJoint(this.#deps.node.confState);
    if (isChanging || this.#holder.isNaming) return false;
    const members = this.#observe();
    // Once the member is ready, all others may be killed. So the roster in its receipt must be current.
    this.#publish(members);
    return mayBeReady(id, members, this.#deps.policy.expect);
  }

  #observe(): readonly SeenMember[] {
    return this.#health.observe(this.#deps.replica.status(), this.#deps.clock.now());
  }

  /**
   * Runs one pass, which makes at most one configuration change. Returns whether there will be more to do in a
   * moment.
   */
  async #pass(): Promise<boolean> {
    const { replica, clock } = this.#deps;
    if (this.#held.size > 0) await this.#holder.prepareLeaving();
    const status = replica.status();
    const now = clock.now();
    if (status.strain.loopLateMs > status.electionTimeoutMs) this.#health.restart(now);
    const members = this.#health.observe(status, now);
    this.#publish(members);
    this.#isCalm = members.every(
      ({ healthyMs = 0, isLeaving }) => healthyMs > times.proven && !isLeaving,
    );
    if (!this.#mayDecide(status, members)) return now - this.#startedAt < firstReportsMs;
    const { needed } = this.#deps.lease.record;
    const plan = planVoters(members, needed, this.#deps.policy.expect);
    const leavers = members.filter(
      (member) =>
        member.isLeaving && !this.#released.has(member.id) && mayGo(member, plan, members, needed),
    );
    const timeoutMs = changeTimeouts * status.electionTimeoutMs;
    if (leavers.length === 0 && !this.#admissions.isEmpty) {
      await this.#admissions.admit(replica.members, members, timeoutMs);
      return true;
    }
    const { voters, learners } = status.confState;
    const isSame = plan.voters.join() === voters.join() && plan.learners.join() === learners.join();
    if (isSame && leavers.length === 0) return false;
    const staying = new Set([...plan.voters, ...plan.learners]);
    this.#isSwapping = plan.voters.join() !== voters.join();
    this.#removing = [...voters, ...learners].filter((id) => !staying.has(id));
    // Even if the plan changes nothing, the call's success proves that a majority knows who the voters are.
    await replica.members.set(plan, {
      ifIndex: status.appliedIndex,
      timeoutMs,
      isTimeoutFixed: true,
    });
    // A lease record that names a leaving member may have been on its way.
    for (const { id } of leavers) {
      if (!this.#deps.lease.record.needed.includes(id)) {
        this.#released.set(id, { isNotified: false });
      }
    }
    return true;
  }

  #mayDecide(status: ReplicaStatus, members: readonly SeenMember[]): boolean {
    const { role, term, appliedIndex, confState } = status;
    if (role !== "leader" || term !== this.term) return false;
    if (appliedIndex < this.#startIndex || isJoint(confState)) return false;
    return (
      this.#deps.clock.now() - this.#startedAt >= firstReportsMs ||
      members.every(({ id, isConnected }) => !isConnected || this.#health.hasReported(id))
    );
  }

  #publish(members: readonly SeenMember[]): void {
    for (const id of this.#released.keys()) {
      if (!members.some((member) => member.id === id)) this.#released.delete(id);
    }
    const isNew = this.#deps.clock.now() - this.#startedAt < firstReportsMs;
    this.#draft.update(members, isNew, this.#holder.noArbiter);
  }

  #answerHeld(): void {
    for (const answer of this.#held.values()) answer();
    this.#held.clear();
  }
}

/**
 * Returns the error of an instance that was mistaken for the leader. The code is not `not_leader`, because
 * older versions answer with that code too.
 */
export function notLeading(): RaftError {
  return new RaftError("unavailable", "it does not lead the group, or not yet");
}
