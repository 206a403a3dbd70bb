import { asError } from "@quorate/core";
import type { App } from "./apps/app.ts";
import { checkApart } from "./checks/apart.ts";
import { checkDisks } from "./checks/power-loss.ts";
import type { Decision } from "./decisions/decision.ts";
import { checkExplanations } from "./checks/explanations.ts";
import { Nemesis } from "./faults/nemesis.ts";
import { checkOperations } from "./checks/operations-verdict.ts";
import { usPerMs } from "./ports/timeline.ts";
import { checkCallOrder } from "./checkers/call-order.ts";
import { checkCalls } from "./checkers/verdict.ts";
import { demandWholeLiveness } from "./checks/liveness.ts";
import type { FaultRates, WholePlan } from "./plan/plan.ts";
import { type RunSummary, summaryOf } from "./world/summary.ts";
import { WholeWorld, type WholeWorldOptions } from "./world/world.ts";

/** The options of one run. */
export interface WholeRunOptions<Query, Answer> {
  readonly plan: WholePlan;
  readonly app: App<Query, Answer>;
  readonly service?: WholeWorldOptions<Query, Answer>["service"];
  /** What goes wrong: drawn and recorded, or a list to replay. */
  readonly trouble:
    | { readonly kind: "draw"; readonly faultRates: FaultRates }
    | { readonly kind: "replay"; readonly decisions: readonly Decision[] };
  /** Receives every line of the trace. */
  readonly writer?: ((line: string) => void) | undefined;
  readonly observer?: WholeWorldOptions<Query, Answer>["observer"];
  /** An additional check of the finished run. Throws if anything is wrong. */
  readonly check?: ((world: WholeWorld<Query, Answer>) => void | Promise<void>) | undefined;
}

/** The result of one run. */
export interface WholeRun extends RunSummary {
  /** All decisions that made it differ from a calm run. */
  readonly decisions: readonly Decision[];
  /** The error that ended it, or undefined. */
  readonly failure: Error | undefined;
}

/** How often the disks are checked during the phase with faults. */
const checkPointCount = 5;

/** Runs a world from start to end. Never rejects: errors are part of the result. */
export async function runWhole<Query, Answer>(
  options: WholeRunOptions<Query, Answer>,
): Promise<WholeRun> {
  const { plan, app, trouble, writer, service, observer } = options;
  const script = trouble.kind === "replay" ? trouble.decisions : undefined;
  const world = new WholeWorld(plan, app, { script, writer, service, observer });
  let failure: Error | undefined;
  try {
    await play(world, options).finally(() => world.observerFeed?.report());
  } catch (error) {
    failure = asError(error);
  }
  return { ...summaryOf(world), decisions: world.decisions.list, failure };
}

async function play<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  { plan, app, trouble, check }: WholeRunOptions<Query, Answer>,
): Promise<void> {
  const maker = trouble.kind === "draw" ? new Nemesis(world, trouble.faultRates) : undefined;
  maker?.begin();
  const endUs = plan.lengthMs * usPerMs;
  for (let part = 1; part <= checkPointCount; part++) {
    // Makes sure that there is always an event to wait for.
    world.timeline.add((endUs * part) / checkPointCount - world.timeline.now, "world", () => {});
    while (world.timeline.now < (endUs * part) / checkPointCount) await world.advance();
    await checkDisks(world);
    checkExplanations(world);
    checkApart(world);
  }
  maker?.end();
  const calm = await demandWholeLiveness(world);
  if (calm !== undefined) await world.service?.settle(calm);
  checkApart(world);
  await checkDisks(world);
  checkExplanations(world);
  if (world.service !== undefined) world.service.check();
  else await checkCalls(app, world.log.clientCommands, world.callers.records);
  if (world.plan.keepsOrder === 1) checkCallOrder(world.callers.arrivedWrites);
  checkOperations(world.founders, world.ids, world.group, world.operators.records);
  await check?.(world);
}
