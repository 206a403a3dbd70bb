import { Draw } from "../../engine/draw.ts";
import type { WorldEvent } from "../decisions/decision.ts";
import { electionMsOf } from "../plan/plan.ts";
import { contestNumberMin, isHeld, jobWorkloadNumber } from "../plan/store-plan.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";
import type { WholeWorld } from "../world/world.ts";

/** Decides when clients of the store begin, and when the nodes that hold its format back are restarted. */
export function drawWorkloads<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  after: (delay: Microseconds, choose: () => WorldEvent) => void,
): void {
  const { plan } = world;
  const draw = new Draw(plan.seed, 31);
  const electionMs = electionMsOf(plan);
  for (let number = draw.pick([50, 100, 150]); number > 0; number--) {
    after(1 + draw.below(plan.lengthMs * usPerMs), () => {
      const up = world.born.filter((id) => world.host(id).replica !== undefined);
      return { kind: "errand", node: draw.pick(up.length > 0 ? up : world.ids), number };
    });
  }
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
  for (const node of world.ids.filter((id) => isHeld(plan, id))) {
    after((plan.heldMs + draw.below(3 * electionMs)) * usPerMs, () => {
      return { kind: "close", node, downMs: draw.between(1, electionMs) };
    });
  }
}
