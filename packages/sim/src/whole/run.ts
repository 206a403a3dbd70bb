import type { App } from "./apps/app.ts";
import { checkApart } from "./checks/apart.ts";
import { checkDisks } from "./checks/point.ts";
import type { Decision } from "./decisions/decision.ts";
import { checkExplanations } from "./checks/explanations.ts";
import { MischiefMaker } from "./faults/mischief-maker.ts";
import { judgeOperations } from "./checks/operations-verdict.ts";
import { usPerMs } from "./ports/timeline.ts";
import { judgeCalls } from "./judges/verdict.ts";
import type { WholeCoverageKind } from "./plan/coverage.ts";
import { demandWholeLiveness } from "./checks/liveness.ts";
import type { Mischief, WholePlan } from "./plan/plan.ts";
import { WholeWorld, type WholeWorldOptions } from "./world/world.ts";

/** The options of one run. */
export interface WholeRunOptions<Query, Answer> {
  readonly plan: WholePlan;
  readonly app: App<Query, Answer>;
  readonly service?: WholeWorldOptions<Query, Answer>["service"];
  /** What goes wrong: drawn and recorded, or a list to replay. */
  readonly trouble:
    | { readonly kind: "draw"; readonly mischief: Mischief }
    | { readonly kind: "replay"; readonly decisions: readonly Decision[] };
  /** Receives every line of the trace. */
  readonly writer?: ((line: string) => void) | undefined;
  readonly observer?: WholeWorldOptions<Query, Answer>["observer"];
  /** An additional judge of the finished run. Throws if anything is wrong. */
  readonly judge?: ((world: WholeWorld<Query, Answer>) => void | Promise<void>) | undefined;
}

/** The result of one run. */
export interface WholeRun {
  readonly hash: string;
  readonly eventCount: number;
  readonly simulatedMs: number;
  readonly coverage: ReadonlyMap<WholeCoverageKind, number>;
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
    await play(world, options).finally(() => world.lookout?.report());
  } catch (error) {
    failure = error instanceof Error ? error : new Error(String(error));
  }
  return {
    hash: world.trace.hash,
    eventCount: world.timeline.eventCount,
    simulatedMs: world.timeline.now / usPerMs,
    coverage: world.coverage.counts,
    decisions: world.decisions.list,
    failure,
  };
}

async function play<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  { plan, app, trouble, judge }: WholeRunOptions<Query, Answer>,
): Promise<void> {
  const maker = trouble.kind === "draw" ? new MischiefMaker(world, trouble.mischief) : undefined;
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
  if (world.service === undefined) await judgeCalls(app, world.log.commands, world.callers.records);
  else world.service.judge();
  judgeOperations(world.founders, world.ids, world.group, world.operators.records);
  await judge?.(world);
}
