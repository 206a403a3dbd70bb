import {
  assert,
  describeStatus,
  isJoint,
  isMember,
  membersOf,
  type NodeId,
  none,
} from "@quorate/core";
import { missBound } from "../../../src/engine/patience.ts";
import { WholeLivenessFailure, type WholeStall } from "../../../src/whole/checks/liveness.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { Traffic, Write } from "./traffic.ts";
import { siteOf, type WitnessWorld } from "./world.ts";

/** Within this many election timeouts, a group without faults must have done what is asked of it. */
const boundTimeouts = 300;

/** For this many election timeouts, a witness may lead beside a voter with state that has its whole log. */
const handOverTimeouts = 8;

/** Waits for a group with a witness, changes its members, and fails if the group does not get there. */
export class Operator {
  readonly #world: WitnessWorld;
  readonly #traffic: Traffic;

  constructor(world: WitnessWorld, traffic: Traffic) {
    this.#world = world;
    this.#traffic = traffic;
  }

  /** The voters with state, or the witnesses among the voters. */
  voters(areWitnesses: boolean): readonly NodeId[] {
    const world = this.#world;
    return world.group.newest.voters.filter((id) => world.isWitness(id) === areWitnesses);
  }

  /** Starts a new node of the given kind, which waits to be added. */
  recruit(isWitness: boolean, fits = (_: NodeId): boolean => true): NodeId | undefined {
    const world = this.#world;
    // A random change may have added and removed a node that has never run.
    const host = world.hosts.find(
      ({ id, hasRun }) =>
        !hasRun && !world.group.removed.has(id) && world.isWitness(id) === isWitness && fits(id),
    );
    host?.start();
    return host?.id;
  }

  /** Starts a new witness if `id` is one, and otherwise a new member at its site. */
  recruitLike(id: NodeId): NodeId {
    const isWitness = this.#world.isWitness(id);
    const recruit = this.recruit(isWitness, (each) => isWitness || siteOf(each) === siteOf(id));
    assert(recruit !== undefined, "there are enough spare nodes");
    return recruit;
  }

  /** Waits until a voter with state leads, and returns it. */
  async awaitLeader(): Promise<NodeId> {
    const leader = (): NodeId => this.#world.leader?.id ?? none;
    await this.until("no-leader", "a leader", () => this.voters(false).includes(leader()));
    return leader();
  }

  /** Asks the leader to hand over, until node `to` leads. */
  async transfer(to: NodeId): Promise<void> {
    const world = this.#world;
    await this.until("leader-not-chosen", `node ${to} to lead`, () => {
      const node = world.leader?.id;
      if (node !== undefined && node !== to && world.operators.pending.length === 0) {
        world.perform({ kind: "transfer", node, to, timeoutMs: 0 });
      }
      return world.leader?.id === to;
    });
  }

  /** Asks the leader for a change, as `wishIn` reads it, and does not wait. */
  ask(wish: string, timeoutMs = 0): void {
    const node = this.#world.leader?.id;
    if (node === undefined) return;
    this.#world.perform({ kind: "change", node, wish, ifNow: 0, timeoutMs });
  }

  /**
   * Asks for `wish` again and again, until it `isGranted`. An earlier request is not awaited, since it may depend
   * on a node that is lost, and must then give way.
   */
  async insist(wish: string, isGranted: () => boolean, timeouts?: number): Promise<void> {
    const { operators, group } = this.#world;
    const earlier = new Set(operators.pending);
    await this.until(
      "change-not-finished",
      wish,
      () => {
        const isAsked = operators.pending.some((each) => !earlier.has(each));
        if (isAsked || isJoint(group.newest)) return false;
        if (!isGranted()) this.ask(wish);
        return isGranted();
      },
      timeouts,
    );
  }

  async addLearner(id: NodeId): Promise<void> {
    await this.insist(`learn:${id}`, () => this.#world.group.newest.learners.includes(id));
  }

  async remove(id: NodeId, timeouts?: number): Promise<void> {
    await this.insist(`remove:${id}`, () => !isMember(this.#world.group.newest, id), timeouts);
  }

  /** Replaces `id` by a new node of its kind, or only removes it if there is none left. */
  async replace(id: NodeId, timeouts?: number): Promise<void> {
    const world = this.#world;
    const by = this.recruit(world.isWitness(id));
    const wish = by === undefined ? `remove:${id}` : `replace:${id}:${by}`;
    await this.insist(wish, () => !isMember(world.group.newest, id), timeouts);
  }

  /**
   * Waits until a write succeeds and no change is under way, unless the group `isExempt` from that.
   * That function is given the latest write.
   */
  async demandService(isExempt = (_?: Write): boolean => false): Promise<void> {
    const world = this.#world;
    let write: Write | undefined;
    await this.until("write-not-applied", "a write", () => {
      if (isExempt(write) || write?.ending.kind === "applied") return true;
      const { leader, operators, group } = world;
      if (leader === undefined || write?.ending.kind === "pending") return false;
      if (operators.pending.length > 0 || isJoint(group.newest)) return false;
      write = this.#traffic.write(leader.id);
      return false;
    });
  }

  /** Waits until every member has applied the whole log, and the log of each witness is short. */
  async demandRest(): Promise<void> {
    const world = this.#world;
    await this.demandService();
    const statuses = () => membersOf(world.group.newest).map((id) => world.statuses.get(id));
    await this.until("not-converged", "all members to catch up", () => {
      for (const id of membersOf(world.group.newest)) world.host(id).start();
      const lastIndex = world.leader?.last.index;
      return statuses().every((status) => status?.appliedIndex === (lastIndex ?? -1));
    });
  }

  /** Waits until the witnesses have dropped all but the entries after their last snapshots, or keep a tail. */
  async demandShortLogs(): Promise<void> {
    const world = this.#world;
    if (world.plan.snapshotTailCount > 0) return;
    await this.until("queue-not-bounded", "the witness to drop its log", () =>
      this.voters(true).every((id) => {
        const { firstIndex = none, snapshotIndex = none } = world.statuses.get(id) ?? {};
        return firstIndex > snapshotIndex;
      }),
    );
  }

  /** Looks a few times in each election timeout whether `what` `isDone`. Throws `WholeLivenessFailure`. */
  async until(
    stall: WholeStall,
    what: string,
    isDone: () => boolean,
    timeouts: number = boundTimeouts,
  ): Promise<void> {
    const world = this.#world;
    const { timeoutUs } = world;
    const [startUs, boundUs] = [world.timeline.now, timeouts * timeoutUs];
    const describeWitness = this.#watchWitness();
    let exemptUs = world.timeline.now;
    while (!isDone()) {
      const { now } = world.timeline;
      if (!this.#couldHandOver()) exemptUs = now;
      if (now - exemptUs > handOverTimeouts * timeoutUs) {
        const failure = (): Error =>
          this.failure("leader-not-chosen", "the operator waits for the witness to hand over");
        missBound(failure, now - exemptUs, handOverTimeouts * timeoutUs);
      }
      if (now - startUs > boundUs) {
        const failure = (): Error =>
          this.failure(stall, `the operator waits for ${what}; ${describeWitness()}`);
        missBound(failure, now - startUs, boundUs);
      }
      await world.pass(1 / 4);
    }
  }

  /** Returns a function that says what the witness has done since this call. */
  #watchWitness(): () => string {
    const world = this.#world;
    const lastIndex = (): number =>
      Math.max(none, ...this.voters(true).map((id) => world.statuses.get(id)?.last.index ?? none));
    const fromBytes = world.bytesToWitnesses;
    const [fromUs, fromIndex, termCount] = [
      world.timeline.now,
      lastIndex(),
      world.leaderOfTerm.size,
    ];
    return () => {
      const leaders = [...world.leaderOfTerm.values()].slice(termCount);
      const { length } = leaders.filter((id) => world.isWitness(id));
      const ms = Math.round((world.timeline.now - fromUs) / usPerMs);
      const growth = `its log has grown by ${lastIndex() - fromIndex} entries in ${ms} ms`;
      const elections = `a witness has won ${length} of ${leaders.length} elections`;
      const lackedCount = Math.max(0, (world.leader?.commitIndex ?? none) - lastIndex());
      const sent = `was sent ${world.bytesToWitnesses - fromBytes} bytes, lacks ${lackedCount} committed entries`;
      return `${elections}, ${sent}, and ${growth}${this.#describeBlockedSkip()}`;
    };
  }

  /** Says which nodes the leader awaits before it lets a witness skip, if there are any. */
  #describeBlockedSkip(): string {
    const awaited = this.#world.leader?.witnessTrouble?.blockedSkip?.awaited;
    return awaited === undefined ? "" : `; it may not skip without node ${awaited.join()}`;
  }

  /** Whether a witness leads, although a sound voter with state has its whole log. */
  #couldHandOver(): boolean {
    const world = this.#world;
    const { leader } = world;
    if (leader === undefined || !world.isWitness(leader.id)) return false;
    return this.voters(false).some((id) => {
      const { replica, isPaused, diskStuckUntil } = world.host(id);
      const status = world.statuses.get(id);
      const isSound = replica !== undefined && !isPaused && diskStuckUntil <= world.timeline.now;
      return isSound && status?.term === leader.term && status.appliedIndex === leader.last.index;
    });
  }

  /** Returns an error that says `what` is wrong, and how each running replica is. */
  failure(stall: WholeStall, what: string): WholeLivenessFailure {
    const { hosts } = this.#world;
    const states = hosts.flatMap(({ replica }) =>
      replica ? describeStatus(replica.status()) : [],
    );
    return new WholeLivenessFailure(stall, `${what}\n${states.join("\n")}`);
  }
}
