import { registryOf, type StateMachine, withRegistry } from "@quorate/runtime";
import { savingSlowly, slowed } from "../apps/slow-machine.ts";
import { scatter } from "../ports/scatter.ts";
import type { Life } from "../ports/timeline.ts";
import { durable, type DurableStore } from "./durable-store.ts";
import type { HostWorld } from "./world.ts";

/** Makes the machine of a process durable in `store`, and slow, if the plan says so. */
export function asPlanned<Query, Answer>(
  world: Pick<HostWorld<Query, Answer>, "plan" | "timeline" | "coverage" | "broken">,
  machine: StateMachine<Query, Answer>,
  life: Life,
  store: DurableStore,
): StateMachine<Query, Answer> {
  const { timeline, coverage } = world;
  const { seed, applyUsMax, diskUsMax, durableMachine, saveUs } = world.plan;
  const { snapshots } = machine;
  let lasting = machine;
  if (snapshots?.kind === "memory" && durableMachine !== 0) {
    const choose = (bound: number, number: number): number =>
      scatter(bound, seed, 79, life.node, number);
    coverage.count("durable-machine");
    lasting = durable(machine, snapshots, { store, timeline, life, syncUs: diskUsMax, choose });
  } else if (snapshots?.kind === "memory" && saveUs > 0) {
    lasting = { ...machine, snapshots: savingSlowly(snapshots, saveUs, { timeline, life }) };
  }
  if (applyUsMax === 0) return lasting;
  coverage.count("slow-machine");
  return slowed(lasting, {
    timeline,
    life,
    delay: (number) => scatter(applyUsMax, seed, 78, life.node, number),
    broken: (error) => world.broken(error),
  });
}

/** Lets `wrapper` refuse the commands that a member lacks, if the machine in it is typed state. */
export function withChecksOf<Query, Answer>(
  machine: StateMachine<Query, Answer>,
  wrapper: StateMachine<Query, Answer>,
): StateMachine<Query, Answer> {
  const registry = registryOf(machine);
  if (registry === undefined) return wrapper;
  const commandFlaw = (command: Uint8Array): string | undefined => machine.commandFlaw?.(command);
  return withRegistry({ ...wrapper, commandFlaw }, registry);
}
