import { Draw } from "../../../../src/engine/draw.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import {
  type EpisodeName,
  episodeNamesOf,
  type Membership,
  misleadingEpisodes,
  mistakeEpisodes,
  rudeEpisodes,
  troubledDeployEpisodes,
} from "../episode-names.ts";
import {
  calmPlatformPlan,
  drawPlatformPlan,
  hasArbiter,
  type PlatformPlan,
  platformPlanShape,
} from "../plan.ts";
import { scriptedSimulation } from "../../scripted/script.ts";
import type { ScriptedSimulation } from "../../../../src/whole/scripted/simulation.ts";
import type { RunReport, Writer } from "../../../../src/whole/scripted/report.ts";
import { platformCoverageKinds } from "../context.ts";
import { JobOperator } from "../operator.ts";
import { Platform } from "../platform.ts";
import { episodes, longOutages, losses, ordinaryDeploys } from "./all.ts";
import { startRoughly } from "./crashes.ts";
import { fillUp } from "./rudeness.ts";

/** How long a service is left alone after an episode: enough for all checkers to expect progress again. */
const restMs = 30_000;

/** Runs a service through the episodes of `plan`. Throws what the checkers find. */
export async function runPlatform(plan: PlatformPlan, writer?: Writer): Promise<RunReport> {
  writer?.(JSON.stringify(plan));
  const platform = new Platform(plan, writer);
  if (plan.startsRoughly) await startRoughly(platform);
  else platform.start(plan.instanceCount);
  for (let count = 0; count < plan.clientCount; count++) platform.startClient();
  await platform.heal();
  await platform.pass(platform.draw.between(8000, 25_000));
  const operated = plan.hasOperator ? [...platform.checkers.jobs] : [];
  const operators = operated.map(([job, checker]) => new JobOperator(platform, job, checker));
  for (const name of plan.episodes) {
    await runEpisode(platform, name);
    await platform.pass(plan.rests ? restMs : platform.draw.between(0, 5000));
  }
  for (const operator of operators) operator.retire();
  await platform.demand("call-not-settled", 2 * restMs, () =>
    operators.every((one) => one.isRetired),
  );
  if (operators.length > 0 || !plan.rests) await platform.pass(restMs);
  await platform.heal();
  platform.checkers.finish();
  await platform.stop(platform.running);
  return platform.result;
}

async function runEpisode(platform: Platform, name: EpisodeName): Promise<void> {
  const { plan, conditions, origins } = platform;
  await platform.heal();
  const needingThree = [
    ...rudeEpisodes,
    ...misleadingEpisodes,
    ...mistakeEpisodes,
    ...troubledDeployEpisodes,
  ];
  if (needingThree.some((one) => one === name)) await fillUp(platform);
  platform.tell(() => `episode ${name}`);
  platform.count(name);
  // An episode makes the same choices when shrinking has removed those before it.
  const stream = 100 * (platform.counts.get(name) ?? 0) + episodeNamesOf("forming").indexOf(name);
  platform.draw = new Draw(plan.seed, stream);
  // A task that blocks its application stops the member only if that shares its thread.
  const isLong = longOutages.has(name) || (name === "hopeless-task" && !plan.hasThread);
  origins.mayBeNew = plan.options.onLoss === "continue" && isLong;
  origins.mayBeContinued =
    (hasArbiter(plan) || plan.options.onLoss === "continue") && (isLong || losses.has(name));
  // Voters whose directories last may all stop in a surge without handing over their votes.
  const mayLoseMajority =
    !ordinaryDeploys.has(name) ||
    platform.members.length < 3 ||
    (name === "surge" && plan.options.dataDirLasts === true);
  const beganMs = platform.now();
  await episodes[name](platform);
  await platform.heal();
  origins.mayBeNew = origins.mayBeContinued = false;
  // An outage exempts the service from most checks, so the library must neither cause one nor prolong it.
  await platform.demand("not-healed", restMs, () => conditions.outageEndMs < Infinity);
  if (!mayLoseMajority && plan.questionMs === 0 && conditions.hadOutage(beganMs + 1)) {
    throw new WholeLivenessFailure(
      "no-leader",
      `the episode ${name} has cost the group its majority`,
    );
  }
}

/** The simulation of a service whose group has fixed members, or forms itself. */
export function platformSimulation(service: string, membership: Membership): ScriptedSimulation {
  return scriptedSimulation<PlatformPlan>({
    service,
    coverageKinds: platformCoverageKinds(membership),
    calmPlan: calmPlatformPlan(membership),
    planShape: platformPlanShape(membership),
    drawPlan: (seed) => drawPlatformPlan(seed, membership),
    run: runPlatform,
  });
}
