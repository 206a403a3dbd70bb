import type { RaftOptions } from "@quorate/core";
import type { Draw } from "../engine/draw.ts";
import type { Flaw } from "../plan/flaw.ts";
import type { Plan } from "../plan/plan.ts";
import type { Host } from "./host.ts";

/** The nodes of a stage, and how they are set up, before the run starts. */
export interface Cast {
  /** The host of each node, ordered by node id, starting with 1. */
  readonly hosts: readonly Host[];
  /** The options of all nodes. */
  readonly raft: RaftOptions;
  /** A defect that all hosts share, to show that the checkers detect it. */
  readonly flaw: Flaw;
}

/** Chooses who takes part in the run of a plan. This is the first thing that a world draws. */
export function drawCast(
  { voterCount, spareCount, options, doors, machines }: Plan,
  draw: Draw,
  flaw: Flaw,
): Cast {
  const hosts = Array.from({ length: voterCount + spareCount }, (_, offset) => {
    return { door: draw.pick(doors), machine: draw.pick(machines), joins: offset >= voterCount };
  });
  return { hosts, raft: options, flaw };
}
