import { assert, none } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { type App, callOf } from "../apps/app.ts";
import { checkCalls } from "../checkers/verdict.ts";
import { demandWholeLiveness } from "../checks/liveness.ts";
import { checkDisks } from "../checks/power-loss.ts";
import { addressOf } from "../plan/wish-text.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { Writer } from "../scripted/report.ts";
import { type RunSummary, summaryOf } from "../world/summary.ts";
import { WholeWorld } from "../world/world.ts";
import { playEpisodes } from "./episodes.ts";
import { Injector } from "./injector.ts";
import { type MachinesPlan, wholePlanOf } from "./plan.ts";
import type { Testbed } from "./testbed.ts";

/** What the replicas run, and who follows the run. */
interface ReplicasSetup<Query, Answer> {
  readonly app: App<Query, Answer>;
  readonly writer?: Writer;
  /** An additional check of the finished run. Throws if anything is wrong. */
  readonly check?: ((world: WholeWorld<Query, Answer>) => void | Promise<void>) | undefined;
}

/** Runs the episodes of `plan` on replicas with a process each. Throws what the checkers find. */
export async function runOnReplicas<Query, Answer>(
  plan: MachinesPlan,
  { app, writer, check }: ReplicasSetup<Query, Answer>,
): Promise<RunSummary> {
  const injector = new Injector();
  // All nodes are healed in the end, those that have joined too.
  const whole = { ...wholePlanOf(plan), memberBits: 2 ** 30 - 1 };
  const world = new WholeWorld(whole, app, {
    writer,
    interceptorOf: (life) => injector.interceptorOf(life),
  });
  await playEpisodes(testbedOnReplicas(world), injector, plan.episodes);
  await demandWholeLiveness(world);
  await checkDisks(world);
  await checkCalls(app, world.log.clientCommands, world.callers.records);
  await check?.(world);
  return summaryOf(world);
}

/** The group of `world`. */
export function testbedOnReplicas<Query, Answer>(world: WholeWorld<Query, Answer>): Testbed<Query> {
  return {
    world,
    async pass(ms) {
      const endUs = world.timeline.now + ms * usPerMs;
      world.timeline.add(ms * usPerMs, "world", () => {});
      while (world.timeline.now < endUs) await world.advance();
    },
    tell: (text) => world.tell(none, () => text),
    replicaOn: (node) => world.host(node).replica,
    computerOf: (member) => member,
    findingsOn(node) {
      const { replica } = world.host(node);
      return replica === undefined ? [] : explain(replica.status());
    },
    callOf: (number) => callOf(world.app, world.seed, number),
    calleeOn: (node) => world.host(node),
    isPlaced: () => true,
    call: (request, given) => world.callers.make(request, given),
    admit(id, at) {
      const { replica } = world.host(at);
      assert(replica !== undefined, "the operator asks a node that runs");
      return replica.members.add({ id, address: addressOf(id) });
    },
  };
}
