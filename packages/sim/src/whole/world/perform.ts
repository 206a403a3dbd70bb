import { ignoreError, type NodeId } from "@quorate/core";
import { type App, callOf } from "../apps/app.ts";
import { type GroupShadow, isQuorum } from "../checkers/group-shadow.ts";
import type { OneLog } from "../checkers/one-log.ts";
import type { Host } from "../computers/host.ts";
import type { WorldEvent } from "../decisions/decision.ts";
import type { WholeCoverage } from "../plan/coverage.ts";
import { electionMsOf, type WholePlan } from "../plan/plan.ts";
import type { Rot } from "../ports/rot.ts";
import type { Callers } from "./callers.ts";
import type { Operators } from "./operators.ts";
import { type FaultWorld, performFault, takeDown } from "./perform-fault.ts";
import { probeNumberOf } from "./probe-call.ts";

/** What an event can affect in its world. */
export interface PerformWorld<Query, Answer> extends FaultWorld {
  readonly app: App<Query, Answer>;
  readonly plan: WholePlan;
  readonly seed: number;
  readonly coverage: WholeCoverage;
  readonly group: GroupShadow;
  readonly log: OneLog<Query, Answer>;
  readonly callers: Callers<Query, Answer>;
  readonly operators: Operators<Query, Answer>;
  readonly hosts: readonly Host<Query, Answer>[];
  host(node: NodeId): Host<Query, Answer>;
  broken(error: unknown): void;
}

/** Makes something happen in a world now. Temporary effects are undone later. */
export function perform<Query, Answer>(world: PerformWorld<Query, Answer>, what: WorldEvent): void {
  // Whoever is apart from the others is left alone.
  if ("node" in what && world.host(what.node).damage === "apart") return;
  switch (what.kind) {
    case "call":
      world.callers.make(what);
      break;
    case "errand":
      return;
    case "change":
    case "transfer":
    case "snapshot":
      world.operators.begin(what);
      return;
    case "stray":
      leaveStray(world, world.host(what.node));
      return;
    case "rot": {
      const host = world.host(what.node);
      takeDown(world, host, what.downMs, () => host.crash("power", 500));
      rot(world, host, what).catch((error: unknown) => world.broken(error));
      return;
    }
    case "wipe": {
      const host = world.host(what.node);
      takeDown(world, host, what.downMs, () => {
        host.crash("power", 500);
        world.coverage.count("wipe");
        host.wipe();
      });
      return;
    }
    case "begin-alone":
      beginAlone(world, world.host(what.node));
      return;
    default:
      performFault(world, what);
  }
}

/** Damages some data on a disk. */
async function rot<Query, Answer>(
  { coverage, group, hosts }: PerformWorld<Query, Answer>,
  host: Host<Query, Answer>,
  what: Rot,
): Promise<void> {
  if (!(await host.rot(what))) return;
  coverage.count("rot");
  const rotten = hosts.filter(({ damage }) => damage === "rotten");
  if (rotten.length > 1) coverage.count("rot-of-several");
  const whole = hosts.flatMap(({ id, damage }) => (damage === "none" ? [id] : []));
  if (!isQuorum(group.newest, new Set(whole))) coverage.count("rot-of-majority");
}

/** Alters the state of a running host, if the service supports it. */
function leaveStray<Query, Answer>(
  world: PerformWorld<Query, Answer>,
  { id, replica }: Host<Query, Answer>,
): void {
  if (replica !== undefined && world.log.leaveStray(id)) world.coverage.count("stray");
}

/** Lets a node begin a group of its own, under the same name as the others, and write to it. */
function beginAlone<Query, Answer>(
  world: PerformWorld<Query, Answer>,
  host: Host<Query, Answer>,
): void {
  host.crash("power", 500);
  host.wipe("apart");
  host.start();
  const number = probeNumberOf(world, true);
  const call = number === undefined ? undefined : callOf(world.app, world.seed, number);
  if (call?.kind !== "write") return;
  const write = (): void => {
    host.replica?.propose(call.command).catch(ignoreError);
    world.later(electionMsOf(world.plan), write);
  };
  write();
}
