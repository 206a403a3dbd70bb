import { type App, callOf } from "../apps/app.ts";
import type { Host } from "../computers/host.ts";
import { probeNumberOf } from "./probe-call.ts";
import { electionMsOf, type WholePlan } from "../plan/plan.ts";

/** What a node that begins alone needs from its world. */
export interface ApartWorld<Query, Answer> {
  readonly app: App<Query, Answer>;
  readonly plan: WholePlan;
  readonly seed: number;
  later(forMs: number, act: () => void): void;
}

/** Lets a node begin a group of its own, under the same name as the others, and write to it. */
export function beginAlone<Query, Answer>(
  world: ApartWorld<Query, Answer>,
  host: Host<Query, Answer>,
): void {
  host.crash("power", 500);
  host.wipe("apart");
  host.start();
  const number = probeNumberOf(world, true);
  const call = number === undefined ? undefined : callOf(world.app, world.seed, number);
  if (call?.kind !== "write") return;
  const write = (): void => {
    host.replica?.propose(call.command).catch(() => {});
    world.later(electionMsOf(world.plan), write);
  };
  write();
}
