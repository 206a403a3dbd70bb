import { SimFailure } from "../../world/simulate.ts";
import type { DeployCoverageKind } from "./context.ts";
import { episodes } from "./episodes.ts";
import { type DeployPlan, drawDeployPlan } from "../plan/deploy-plan.ts";
import { DeployWorld } from "./world.ts";

/** The result of one run of a service. */
export interface DeployRun {
  /** The same for all runs of a plan. */
  readonly hash: string;
  readonly eventCount: number;
  /** How much simulated time passed, in ticks of 100 ms. */
  readonly tickCount: number;
  readonly coverage: ReadonlyMap<DeployCoverageKind, number>;
}

type Writer = ((line: string) => void) | undefined;

/** How long a service is left alone after an episode: enough for all checkers to expect progress again. */
const restMs = 30_000;
/** How many lines of its trace a failure includes. */
const tailLineCount = 40;

/** Runs a service through the episodes of `plan`. Throws what the checkers find. */
export async function runDeploys(plan: DeployPlan, writer?: Writer): Promise<DeployRun> {
  const world = new DeployWorld(plan, writer);
  world.trace.line(() => JSON.stringify(plan));
  await world.start(world.instances);
  await world.pass(world.draw.between(8000, 25_000));
  for (const name of plan.episodes) {
    world.tell(() => `episode ${name}`);
    world.count(name);
    await episodes[name](world);
    await world.pass(restMs);
  }
  world.checkers.finish();
  await world.stop(world.instances);
  const { trace, timeline, conditions, coverage } = world;
  const tickCount = Math.floor(conditions.now() / 100);
  return { hash: trace.hash, eventCount: timeline.eventCount, tickCount, coverage };
}

/** Runs the service that `seed` draws: deployed, killed, stopped and slowed down. Throws `SimFailure`. */
export async function simulateDeploys(
  seed: number,
  { writer }: { readonly writer?: Writer } = {},
): Promise<DeployRun> {
  const plan = drawDeployPlan(seed);
  try {
    return await runDeploys(plan, writer);
  } catch (failure) {
    const lines: string[] = [];
    const again = await runDeploys(plan, (line) => lines.push(line)).catch(String);
    const message = [
      `seed ${seed}: ${String(failure)}`,
      ...(again === String(failure)
        ? []
        : ["and not again when repeated: the simulation is not deterministic"]),
      ...lines.slice(-tailLineCount),
      `repeat it with: npm run sim -- --level whole --service deploys --seed ${seed} --print`,
    ].join("\n");
    throw new SimFailure(seed, message, failure);
  }
}
