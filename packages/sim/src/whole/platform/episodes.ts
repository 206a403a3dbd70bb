import { quorum } from "@quorate/core";
import { recoveryMs } from "./checkers/conditions.ts";
import { type EpisodeName, periodOf } from "../plan/deploy-plan.ts";
import type { Instance } from "./process.ts";
import type { DeployWorld } from "./world.ts";

const hourMs = 3_600_000;
/** After how long without a majority a process must have said so, in milliseconds. */
const silenceMsMax = 40_000;

/** What happens in each episode. It begins and ends with all instances running, and nothing wrong. */
export const episodes: Readonly<Record<EpisodeName, (world: DeployWorld) => Promise<void>>> = {
  "rolling-deploy": deploy,
  "new-version": deployNewVersion,
  crash: (world) => crash(world, [victimOf(world)], world.draw.pick([100, 2000, 20_000])),
  "leader-killed": (world) => crash(world, leadersOf(world), 20_000),
  "crash-loop": (world) => crashLoop(world, world.version),
  // Only where the healthy instances outnumber it.
  "crash-loop-of-new-version": (world) =>
    crashLoop(world, world.instances.length < 3 ? world.version : 3 - world.version),
  "restarts-before-slot": restartBeforeSlot,
  "joint-stop": stopTogether,
  "blocked-loops": blockLoops,
  "hopeless-task": blockEachLeader,
  "slow-answers": (world) => slowDownAnswers(world, 300),
  "slower-answers": (world) => slowDownAnswers(world, 1100),
  "slow-disks": slowDownDisks,
  "frequent-restarts": restartOften,
  "all-restarted": (world) => crash(world, world.members, world.draw.pick([100, 5000])),
  "all-down": (world) => takeDown(world, world.members, 70_000),
  "no-majority": loseMajority,
  "cut-off": cutOff,
  "wrong-time-of-day": (world) => {
    const { draw, members } = world;
    const chosen = draw.chance(500) ? members : [draw.pick(members)];
    const restart = () => (draw.chance(400) ? takeDown(world, members, 100) : deploy(world));
    return setTimeOfDay(world, chosen, draw.pick([-5, 3, 30]) * hourMs, restart);
  },
  "all-restarted-ahead": (world) =>
    setTimeOfDay(world, world.members, 3 * hourMs, () => takeDown(world, world.members, 100)),
};

/** Replaces one instance after the other. */
async function deploy(world: DeployWorld, instances = world.instances): Promise<void> {
  const { draw } = world;
  for (const instance of draw.some(instances, instances.length)) {
    await world.stop([instance]);
    await world.pass(draw.between(1, 2000));
    await world.start([instance]);
    await world.pass(draw.between(500, 3000) + 10 * world.conditions.callMs);
  }
}

/** The other version has other expressions. */
async function deployNewVersion(world: DeployWorld): Promise<void> {
  world.conditions.versions = [1, 2];
  world.version = 3 - world.version;
  await deploy(world);
  await world.pass(2 * recoveryMs);
  world.conditions.versions = [world.version];
}

/** Often the one that matters most. */
function victimOf({ running, draw }: DeployWorld): Instance {
  const leaders = running.filter(
    ({ application, replica }) =>
      application?.isLeading === true || replica?.status().role === "leader",
  );
  return draw.pick([...running, ...leaders, ...leaders]).instance;
}

/** Those whose application has the lead: at most one. */
function leadersOf({ running }: DeployWorld): Instance[] {
  return running.flatMap(({ application, instance }) =>
    application?.isLeading === true ? [instance] : [],
  );
}

async function crash(world: DeployWorld, victims: readonly Instance[], ms: number): Promise<void> {
  world.kill(victims);
  await world.pass(ms);
  await world.start(victims);
}

async function crashLoop(world: DeployWorld, version: number): Promise<void> {
  const { draw } = world;
  const victim = victimOf(world);
  const lifeMs = draw.pick([300, 1500, 4000]);
  for (const endMs = world.conditions.now() + 20_000; world.conditions.now() < endMs;) {
    world.kill([victim]);
    await world.pass(draw.between(1, 500));
    await world.start([victim], version);
    await world.pass(draw.between(lifeMs / 2, lifeMs));
  }
  world.kill([victim]);
  await world.start([victim]);
}

/** Leaves more dead processes than there are living ones, all with long leases. */
async function restartBeforeSlot(world: DeployWorld): Promise<void> {
  const periodMs = Math.max(...world.plan.jobs.map((job) => periodOf(job, world.version)));
  const restartCount = world.instances.length + 1;
  await world.pass(periodMs - ((world.conditions.now() + 2000 * restartCount + 1000) % periodMs));
  const victim = victimOf(world);
  for (let count = 0; count < restartCount; count++) {
    world.kill([victim]);
    await world.start([victim]);
    await world.pass(2000);
  }
}

/** All get SIGTERM during a long run. If a member has it, the others must let it finish. */
async function stopTogether(world: DeployWorld): Promise<void> {
  const { conditions } = world;
  const isLong = ({ job, startMs }: { job: { runMs: number }; startMs: number }): boolean =>
    startMs + job.runMs > conditions.now() + 10_000;
  const longRuns = () =>
    world.running.flatMap(({ application, server }) =>
      [...(application?.runs ?? [])].filter(isLong).map((run) => ({ run, server })),
    );
  await world.pass(100_000, () => longRuns().length > 0);
  await world.pass(world.draw.between(1, 4000));
  for (const { run, server } of longRuns()) {
    run.isProtected = server !== undefined && !conditions.hadOutage(run.startMs - run.job.ttlMs);
    if (run.isProtected) world.count("stopped-during-run");
  }
  const { draw, instances } = world;
  await world.stop(draw.some(instances, instances.length), draw.pick([0, 1500]));
  await world.pass(world.draw.between(1, 3000));
  await world.start(world.instances);
}

async function blockLoops(world: DeployWorld): Promise<void> {
  for (let count = 0; count < 4; count++) {
    const victim = victimOf(world);
    world.running.find(({ instance }) => instance === victim)?.block(1000);
    await world.pass(world.draw.between(4000, 6000));
  }
}

/** The task blocks each process that gets the lead for longer than its lease lasts. One must say so. */
async function blockEachLeader(world: DeployWorld): Promise<void> {
  const { conditions, plan, instances } = world;
  if (plan.taskBlockMs === undefined) return;
  const fromMs = conditions.now();
  const end = conditions.beginOutage();
  world.taskBlockMs = 6000;
  await world.stop(leadersOf(world));
  await world.start(instances);
  await world.pass(20_000 * (instances.length + 1));
  world.checkers.reports.demand(undefined, fromMs, "that its task loses the lead each time");
  world.taskBlockMs = plan.taskBlockMs;
  await world.pass(6000);
  end(true);
}

async function slowDownAnswers(world: DeployWorld, answerMs: number): Promise<void> {
  world.answerMs = answerMs;
  await endureSlowness(world, answerMs);
  world.answerMs = 0;
}

/** A write and a sync then take about 300 ms together. */
async function slowDownDisks(world: DeployWorld): Promise<void> {
  world.diskMs = 150;
  await endureSlowness(world, 300);
  world.diskMs = 1;
}

/** With a deploy, somebody has to begin while all is slow. */
async function endureSlowness(world: DeployWorld, callMs: number): Promise<void> {
  const end = world.conditions.beginSlowness(callMs);
  if (world.draw.chance(400)) await deploy(world);
  await world.pass(40_000);
  end();
}

/** No member runs for as long as the longest lease lasts, nor does a leader of the group. */
async function restartOften(world: DeployWorld): Promise<void> {
  const { draw, conditions, members } = world;
  world.kill([victimOf(world)]);
  await world.start(world.instances);
  for (const endMs = conditions.now() + 150_000; conditions.now() < endMs;) {
    for (const member of members) {
      await world.pass(draw.between(15_000, 25_000) / members.length);
      await world.stop([member]);
      await world.start([member]);
    }
  }
}

/** Kills these instances, or switches their machines off. */
async function takeDown(
  world: DeployWorld,
  instances: readonly Instance[],
  ms: number,
): Promise<void> {
  const machines = new Set(instances.map(({ machine }) => machine));
  const spares = world.instances.some(
    (one) => machines.has(one.machine) && !instances.includes(one),
  );
  const how = spares || world.draw.chance(500) ? "kill" : "power";
  world.kill(instances, how);
  await world.pass(ms);
  for (const machine of how === "power" ? machines : []) {
    world.count("machine-rebooted");
    machine.reboot();
  }
  await world.start(instances);
}

/** Those that are left, and wait for a slot or the lead, must say that they are stuck. */
async function loseMajority(world: DeployWorld): Promise<void> {
  const { draw, members, plan, conditions, checkers } = world;
  const fromMs = conditions.now();
  const down = draw.some(members, quorum(members.length));
  const left = world.running.filter(({ instance }) => !down.includes(instance));
  await takeDown(world, down, silenceMsMax);
  const isDue = plan.jobs.some((job) => periodOf(job, world.version) < silenceMsMax / 2);
  if (!isDue && plan.taskBlockMs === undefined) return;
  for (const { name } of left) checkers.reports.demand(name, fromMs, "that there is no majority");
}

/** One member lives on, but hears nobody, or stands still for longer than its leases last. */
async function cutOff(world: DeployWorld): Promise<void> {
  const { draw, members, network } = world;
  const end = world.conditions.beginOutage();
  const ms = draw.pick([3000, 15_000]);
  const { id } = draw.pick(members);
  const links = members.flatMap(({ id: other }) =>
    other === id
      ? []
      : [
          { from: id, to: other },
          { from: other, to: id },
        ],
  );
  const isPaused = draw.chance(400);
  if (isPaused) world.running.find(({ life }) => life.node === id)?.block(ms);
  else network.cut(links);
  await world.pass(ms);
  if (!isPaused) network.uncut(links);
  end(true);
}

/** The time of day of some members is wrong by hours, also after a restart. */
async function setTimeOfDay(
  world: DeployWorld,
  chosen: readonly Instance[],
  aheadMs: number,
  restart: () => Promise<void>,
): Promise<void> {
  const { draw, members, conditions } = world;
  // Its leases are then too young to have been renewed.
  await deploy(world, world.instances.slice(-1));
  const machines = new Set(chosen.map(({ machine }) => machine));
  const rightCount = members.filter(({ machine }) => !machines.has(machine)).length;
  // A holder whose time of day leaps ahead must fear that its machine was suspended.
  const endOutage = conditions.beginOutage();
  const endWrongTime =
    rightCount < quorum(members.length) ? conditions.beginWrongTime() : undefined;
  for (const machine of machines) machine.aheadMs = aheadMs;
  await world.pass(draw.between(1, 5000));
  await restart();
  await world.pass(10_000);
  for (const machine of machines) machine.aheadMs = 0;
  endWrongTime?.();
  endOutage(true);
}
