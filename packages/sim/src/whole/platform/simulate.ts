import type { DeployCoverageKind } from "./context.ts";
import { episodes } from "./episodes.ts";
import { type EpisodeRun, runExplained, type Writer } from "./explained.ts";
import { type DeployPlan, drawDeployPlan } from "../plan/deploy-plan.ts";
import { JobOperator } from "./operator.ts";
import { DeployWorld } from "./world.ts";

type DeployRun = EpisodeRun<DeployCoverageKind>;

/** How long a service is left alone after an episode: enough for all checkers to expect progress again. */
const restMs = 30_000;

/** Runs a service through the episodes of `plan`. Throws what the checkers find. */
export async function runDeploys(plan: DeployPlan, writer?: Writer): Promise<DeployRun> {
  const world = new DeployWorld(plan, writer);
  world.trace.line(() => JSON.stringify(plan));
  await world.start(world.instances);
  await world.pass(world.draw.between(8000, 25_000));
  const operated = plan.hasOperator ? [...world.checkers.jobs] : [];
  const operators = operated.map(([job, checker]) => new JobOperator(world, job, checker));
  for (const name of plan.episodes) {
    world.tell(() => `episode ${name}`);
    world.count(name);
    await episodes[name](world);
    await world.pass(restMs);
  }
  if (operators.length > 0) {
    for (const operator of operators) operator.retire();
    await world.demand("call-not-settled", 2 * restMs, () =>
      operators.every((one) => one.isRetired),
    );
    await world.pass(restMs);
  }
  world.checkers.finish();
  await world.stop(world.instances);
  const { trace, timeline, conditions, counts: coverage } = world;
  const tickCount = Math.floor(conditions.now() / 100);
  return { hash: trace.hash, eventCount: timeline.eventCount, tickCount, coverage };
}

/** Runs the service that `seed` draws: deployed, killed, stopped and slowed down. Throws `SimFailure`. */
export function simulateDeploys(
  seed: number,
  { writer }: { readonly writer?: Writer } = {},
): Promise<DeployRun> {
  const plan = drawDeployPlan(seed);
  return runExplained({ service: "deploys", seed, writer }, (own) => runDeploys(plan, own));
}
