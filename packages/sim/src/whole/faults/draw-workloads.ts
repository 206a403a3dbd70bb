import { Draw } from "../../engine/draw.ts";
import type { WorldEvent } from "../decisions/decision.ts";
import { electionMsOf } from "../plan/plan.ts";
import {
  administratorNumberMin,
  contestNumberMin,
  counterNumberMin,
  expiryNumberMin,
  hasUsers,
  hasVisitors,
  isHeld,
  jobWorkloadNumber,
  limiterNumberMin,
  mirrorWorkloadNumber,
  pipelinerNumberMin,
} from "../plan/store-plan.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";
import type { WholeWorld } from "../world/world.ts";

type After = (delay: Microseconds, choose: () => WorldEvent) => void;

/** Decides when clients of the store begin, and when the nodes that hold its format back are restarted. */
export function drawWorkloads<Query, Answer>(world: WholeWorld<Query, Answer>, after: After): void {
  const { plan } = world;
  const draw = new Draw(plan.seed, 31);
  const electionMs = electionMsOf(plan);
  if (hasVisitors(plan)) drawLimiters(world, after);
  else {
    for (let number = draw.pick([50, 100, 150]); number > 0; number--) {
      after(1 + draw.below(plan.lengthMs * usPerMs), () => workloadStart(world, draw, number));
    }
    if (hasUsers(plan)) drawAdministrators(world, after);
    else drawCoordination(world, after);
    if (plan.seed % 7 === 3) drawCounters(world, after);
    if (!hasUsers(plan)) drawExpiringKeys(world, after);
    if (plan.keepsOrder === 1) drawPipeliners(world, after);
  }
  for (const node of world.ids.filter((id) => isHeld(plan, id))) {
    after((plan.heldMs + draw.below(3 * electionMs)) * usPerMs, () => {
      return { kind: "close", node, downMs: draw.between(1, electionMs) };
    });
  }
}

/** Three begin early, and the others join when those have taken the whole tolerance. */
function drawLimiters<Query, Answer>(world: WholeWorld<Query, Answer>, after: After): void {
  const { plan } = world;
  const draw = new Draw(plan.seed, 63);
  for (let count = draw.between(4, 7); count > 0; count--) {
    const delayMs = draw.below(Math.ceil(plan.lengthMs / (count <= 3 ? 10 : 2)));
    after(1 + delayMs * usPerMs, () => workloadStart(world, draw, limiterNumberMin + count));
  }
}

function drawCounters<Query, Answer>(world: WholeWorld<Query, Answer>, after: After): void {
  const { plan } = world;
  const draw = new Draw(plan.seed, 47);
  for (let count = 0; count < 30; count++) {
    const delay = 1 + draw.below(plan.lengthMs * usPerMs);
    after(delay, () => workloadStart(world, draw, counterNumberMin + count));
  }
}

function drawPipeliners<Query, Answer>(world: WholeWorld<Query, Answer>, after: After): void {
  const { plan } = world;
  const draw = new Draw(plan.seed, 64);
  for (let count = 0; count < 15; count++) {
    const delay = 1 + draw.below(plan.lengthMs * usPerMs);
    after(delay, () => workloadStart(world, draw, pipelinerNumberMin + count));
  }
}

function drawExpiringKeys<Query, Answer>(world: WholeWorld<Query, Answer>, after: After): void {
  const { plan } = world;
  const draw = new Draw(plan.seed, 62);
  for (let count = draw.pick([0, 10, 30]); count > 0; count--) {
    const delay = 1 + draw.below(plan.lengthMs * usPerMs);
    after(delay, () => workloadStart(world, draw, expiryNumberMin + count));
  }
}

/** Some come early, so that most of the run has users. */
function drawAdministrators<Query, Answer>(world: WholeWorld<Query, Answer>, after: After): void {
  const { plan } = world;
  const draw = new Draw(plan.seed, 39);
  for (let count = 0; count < 40; count++) {
    const delayMs = draw.below(count < 5 ? Math.ceil(plan.lengthMs / 6) : plan.lengthMs);
    after(1 + delayMs * usPerMs, () => workloadStart(world, draw, administratorNumberMin + count));
  }
}

/** Locks, jobs and mirrors, which members run in their own name. */
function drawCoordination<Query, Answer>(world: WholeWorld<Query, Answer>, after: After): void {
  const { plan } = world;
  const contests = new Draw(plan.seed, 37);
  for (let count = contests.pick([0, 0, 3]); count > 0; count--) {
    after(1 + contests.below(Math.ceil(0.7 * plan.lengthMs) * usPerMs), () => {
      return { kind: "errand", node: contests.pick(world.born), number: contestNumberMin + count };
    });
  }
  const jobs = new Draw(plan.seed, 38);
  if (jobs.chance(250)) {
    after(1 + jobs.below(Math.ceil(0.4 * plan.lengthMs) * usPerMs), () => {
      return { kind: "errand", node: jobs.pick(world.born), number: jobWorkloadNumber };
    });
  }
  const mirrors = new Draw(plan.seed, 53);
  if (mirrors.chance(333)) {
    after(1 + mirrors.below(Math.ceil(0.2 * plan.lengthMs) * usPerMs), () =>
      workloadStart(world, mirrors, mirrorWorkloadNumber),
    );
  }
}

/** Begins a workload at a node that is up, if there is one. */
function workloadStart<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  draw: Draw,
  number: number,
): WorldEvent {
  const up = world.born.filter((id) => world.host(id).replica !== undefined);
  return { kind: "errand", node: draw.pick(up.length > 0 ? up : world.ids), number };
}
