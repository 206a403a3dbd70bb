// During a flood, a node or a whole site is lost for good, usually at a chosen step of a change of the voters. The
// witness lags because of its link or its disk, or has been cut off. A learner may be dead or slow. The demands are these:
//
// - Until the change is proposed, commands wait for at most an election timeout at a time.
// - If a majority of each configuration is left, the group serves within the bound of one-fault.ts, which does
//   not depend on the backlog. It then replaces the lost voters, and removes the learners that cannot follow.
// - It may wait only in an applied joint configuration, or if its members cannot know that their last leader
//   has paused. Its leader must then have the finding `witness_cannot_skip`. That must name only nodes
//   that are down or slow, and the group must serve once those are back. Meanwhile the backlog may fill the
//   disk of the witness.
import { isJoint, isMember, membersOf, type NodeId } from "@quorate/core";
import { checkExplanations } from "../../../src/whole/checks/explanations.ts";
import { checkDisks } from "../../../src/whole/checks/power-loss.ts";
import type { ChangeKind, ChangeStep, InterruptionPlan } from "./change-plan.ts";
import { FloodClients, noticeTimeouts, replaceTimeouts } from "./flood-clients.ts";
import type { FloodPlan } from "./flood-plan.ts";
import { hasChangeAfter } from "./lost-frames.ts";
import { PauseChecker } from "./pause-checker.ts";
import { ReportedWait } from "./reported-wait.ts";
import type { Stage } from "./stage.ts";
import { drawVoterChange, type VoterChange } from "./voter-change.ts";
import { siteOf } from "./world.ts";

const slowLearnerSpeed = { bytesPerSecond: 16 * 1024, distanceUs: 0 };

/** Prepares the group for `plan`, floods it, and interrupts it. */
export async function playInterruption(
  stage: Stage,
  flood: FloodPlan,
  plan: InterruptionPlan,
): Promise<void> {
  const { world, operator, draw } = stage;
  if (plan.change === "first-witness") {
    for (const id of operator.voters(true)) await operator.remove(id);
  }
  const troubled = new Map<NodeId, () => void>();
  if (plan.learner !== undefined) {
    troubled.set(...(await addLearner(stage, plan.learner, draw.pick(operator.voters(false)))));
    world.count(`learner-${plan.learner}`);
  }
  await new Interruption(stage, new FloodClients(stage, flood), plan, troubled).play();
}

/** Adds a learner with `trouble` at the site of `neighbour`. Returns it, and what ends its trouble. */
async function addLearner(
  { world, operator }: Stage,
  trouble: NonNullable<InterruptionPlan["learner"]>,
  neighbour: NodeId,
): Promise<[NodeId, () => void]> {
  const id = operator.recruitLike(neighbour);
  if (trouble === "absent") {
    world.keepDown(id);
    operator.ask(`add:${id}`, 500);
    await operator.until(
      "call-not-settled",
      "the add to fail",
      () => world.operators.pending.length === 0,
    );
  } else {
    await operator.addLearner(id);
    await operator.demandRest();
  }
  if (trouble === "slow") world.setSpeedOf(id, slowLearnerSpeed);
  else world.keepDown(id);
  return [id, () => (trouble === "slow" ? world.setSpeedOf(id) : world.bringBack(id))];
}

class Interruption {
  readonly #stage: Stage;
  readonly #clients: FloodClients;
  readonly #plan: InterruptionPlan;
  /** The nodes that are down or slow, and what makes each of them sound again. */
  readonly #troubled: Map<NodeId, () => void>;

  constructor(
    stage: Stage,
    clients: FloodClients,
    plan: InterruptionPlan,
    troubled: Map<NodeId, () => void>,
  ) {
    [this.#stage, this.#clients, this.#plan, this.#troubled] = [stage, clients, plan, troubled];
  }

  async play(): Promise<void> {
    const { world, operator } = this.#stage;
    const { afterMs, isWitnessAway = false, change: kind, step = "done", casualty } = this.#plan;
    const reconnect = world.isolate(isWitnessAway ? operator.voters(true) : []);
    await world.passMs(afterMs);
    await this.#prelude();
    const leader = await operator.awaitLeader();
    const change = kind && (await this.#changeUntil(leader, kind, step));
    const lost = this.#lose(world.leader?.id ?? leader, change);
    world.losesFrame = undefined;
    reconnect();
    const bound = await this.#survive(lost, change);
    await checkDisks(world);
    checkExplanations(world);
    await this.#replaceLost(replaceTimeouts + bound);
    this.#clients.flood.end();
    world.count(`loss-of-${casualty}`);
  }

  async #prelude(): Promise<void> {
    const { world, operator, draw } = this.#stage;
    const { prelude } = this.#plan;
    if (prelude === undefined) return;
    const id = draw.pick(operator.voters(false).filter((each) => each !== world.leader?.id));
    if (prelude === "transfer") await operator.transfer(id);
    else world.restart(id);
    await world.passMs(draw.pick([300, 1000]));
    world.count(`change-after-${prelude}`);
  }

  /** A new witness may be unable to catch up with a flood, so that dwindles if the change takes long. */
  async #changeUntil(leader: NodeId, kind: ChangeKind, step: ChangeStep): Promise<VoterChange> {
    const { world, operator } = this.#stage;
    const change = drawVoterChange(this.#stage, leader, kind);
    const pauses = new PauseChecker(this.#stage, leader);
    const reach = async (goal: ChangeStep): Promise<void> => {
      for (let round = 0; round < noticeTimeouts + replaceTimeouts; round++) {
        if (round === noticeTimeouts) this.#clients.flood.dwindle();
        change.ask();
        if (await world.pass(1, () => change.hasReached(goal))) return;
      }
      const what = `the change to [${change.voters.join(" ")}] stays at the step ${change.step}`;
      throw operator.failure("change-not-finished", what);
    };
    await reach(step === "asked" || step === "waiting" ? step : "appended");
    if (pauses.end().length > 0) world.count("pause-for-change");
    const { index } = change;
    if (index !== undefined && step === "applied") {
      world.losesFrame = (_, frame) => hasChangeAfter(frame, index);
    }
    await reach(step);
    await world.passMs(this.#plan.lateMs ?? 0, () => change.hasReached("done"));
    world.count(`change-${kind}`);
    world.count(`loss-when-${change.step}`);
    return change;
  }

  /** What the lost nodes have sent last is lost with them. */
  #lose(leader: NodeId, change: VoterChange | undefined): readonly NodeId[] {
    const { world, operator } = this.#stage;
    const { isNoticed = false, othersRestart = false } = this.#plan;
    const lost = this.#casualties(leader, change);
    for (const id of lost) {
      const [reconnect, mend] = [world.isolate([id]), this.#troubled.get(id)];
      world.keepDown(id, isNoticed ? "kill" : "power");
      this.#clients.unsound.add(id);
      this.#troubled.set(id, () => {
        mend?.();
        reconnect();
        world.bringBack(id);
      });
    }
    world.hasForgottenPauses = othersRestart;
    for (const id of othersRestart ? operator.voters(false) : []) {
      if (!lost.includes(id)) world.restart(id);
    }
    return lost;
  }

  #casualties(leader: NodeId, change: VoterChange | undefined): readonly NodeId[] {
    const { world, operator, draw } = this.#stage;
    const { casualty } = this.#plan;
    const newcomers = change?.newcomers ?? [];
    if (casualty === "leader") return [leader];
    if (casualty === "newcomer") {
      const followers = operator.voters(false).filter((id) => id !== leader);
      return draw.some(newcomers.length > 0 ? newcomers : followers, 1);
    }
    const ids = new Set([leader, ...membersOf(world.group.newest), ...newcomers]);
    return [...ids].filter(
      (id) =>
        !world.isWitness(id) && (siteOf(id) === siteOf(leader)) === (casualty === "leader-site"),
    );
  }

  /** Waits for service, and brings back only nodes that the group may need. Returns the bound of that wait. */
  async #survive(faulty: readonly NodeId[], change: VoterChange | undefined): Promise<number> {
    const { world, operator } = this.#stage;
    const aftermath = { faulty, nextVoters: change?.voters };
    const wait = new ReportedWait(world);
    let needed: readonly NodeId[] = [];
    const isExempt = (): boolean => {
      needed = world.hasMajorityWithout(faulty) ? wait.awaited() : faulty;
      return needed.length > 0;
    };
    const { floodsOnMs } = this.#plan;
    const bound = await this.#clients.demandService({ ...aftermath, floodsOnMs, isExempt });
    // A new leader may have served once, just before it applied a change that leaves too few voters.
    if (!world.hasMajorityWithout(faulty)) needed = faulty;
    if (needed.length === 0) return bound;
    if (needed !== faulty) world.count("wait-reported");
    for (const id of needed) {
      const mend = this.#troubled.get(id);
      if (mend === undefined) {
        throw operator.failure("wrongly-reported", `the leader awaits node ${id}, which is sound`);
      }
      mend();
      this.#troubled.delete(id);
    }
    // Clients go back to these nodes only if they have no other.
    return this.#clients.demandService({ ...aftermath, isExempt: () => false });
  }

  /** Learners come last, since the voters must be replaceable beside them. */
  async #replaceLost(timeouts: number): Promise<void> {
    const { world, operator } = this.#stage;
    const { group } = world;
    const ids = [...this.#troubled.keys()];
    await operator.until(
      "change-not-finished",
      "the change to end",
      () => !isJoint(group.newest),
      timeouts,
    );
    for (const id of ids) if (!world.host(id).isUp) world.host(id).wipe();
    for (const id of ids) {
      if (group.newest.voters.includes(id)) await operator.replace(id, timeouts);
    }
    for (const id of ids) {
      if (isMember(group.newest, id)) await operator.remove(id, timeouts);
      world.setSpeedOf(id);
    }
  }
}
