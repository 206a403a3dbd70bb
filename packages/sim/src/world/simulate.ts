import { isError, type RaftOptions, recognizeCopies } from "@quorate/core";
import type { CoverageKind } from "../plan/coverage.ts";
import { demandLiveness, drawHealing } from "./liveness.ts";
import type { Observer } from "../checking/checker.ts";
import { drawPlan, type Plan, unitsPerTick } from "../plan/plan.ts";
import { World, type WorldOptions } from "./world.ts";

/** The result of one run. */
export interface SimReport {
  readonly seed: number;
  /** The hash of the run, which is the same for all runs of this seed. */
  readonly hash: string;
  /** How many events happened. */
  readonly eventCount: number;
  /** How much simulated time passed, in ticks. */
  readonly tickCount: number;
  readonly coverage: ReadonlyMap<CoverageKind, number>;
}

/**
 * The error for a run that went wrong. The message gives the seed, the cause, what led to it, and
 * how to repeat the run.
 */
export class SimFailure extends Error {
  static {
    recognizeCopies(this, "SimFailure");
  }

  override readonly name = "SimFailure";
  readonly seed: number;

  constructor(seed: number, message: string, cause: unknown) {
    super(message, { cause });
    this.seed = seed;
  }
}

/** How many lines of its trace a failure includes. */
const tailLineCount = 40;

/** How a run may differ from what its seed determines, and who watches it. */
export interface SimOptions extends Pick<WorldOptions, "flaw" | "writer"> {
  /** Options of all nodes that override the drawn ones. */
  readonly raft?: RaftOptions | undefined;
  /** Returns observers, which are told everything that the checkers are told. */
  readonly observe?: ((plan: Plan) => readonly Observer[]) | undefined;
}

/**
 * Runs the cluster that `seed` draws: first with faults, while every invariant is checked at every step, and
 * then healed, until it has converged. Throws `SimFailure`.
 */
export function simulate(seed: number, options: SimOptions = {}): SimReport {
  try {
    return run(seed, options);
  } catch (error) {
    throw new SimFailure(seed, explain(seed, options, error), error);
  }
}

/**
 * Takes a new world through its faults, heals it, and waits until it has converged. Throws the
 * error of any check that fails.
 */
export function liveThrough(world: World): void {
  while (world.eventCount < world.plan.stepCount) world.advance();
  demandLiveness(world, drawHealing(world));
}

function run(seed: number, { raft, observe, flaw, writer }: SimOptions): SimReport {
  const drawn = drawPlan(seed);
  const plan: Plan = { ...drawn, options: { ...drawn.options, ...raft } };
  const world = new World(plan, { flaw, writer, observers: observe?.(plan) });
  liveThrough(world);
  return {
    seed,
    hash: world.stage.trace.hash,
    eventCount: world.eventCount,
    tickCount: Math.floor(world.now / unitsPerTick),
    coverage: world.coverage.counts,
  };
}

/**
 * Describes the failure of a seed. Runs it again, to check that it fails in the same way, and to show the end
 * of the trace unless a writer has already received it.
 */
function explain(seed: number, options: SimOptions, error: unknown): string {
  const lines: string[] = [];
  const writer = (line: string): void => {
    lines.push(line);
    if (lines.length > 2 * tailLineCount) lines.splice(0, tailLineCount);
  };
  let again = "and not again when repeated: the simulation is not deterministic";
  try {
    run(seed, { ...options, observe: undefined, writer });
  } catch (second) {
    again = textOf(second) === textOf(error) ? "" : `and when repeated: ${textOf(second)}`;
  }
  return [
    `seed ${seed}: ${textOf(error)}`,
    ...(again === "" ? [] : [again]),
    ...(options.writer === undefined
      ? [...lines.slice(-tailLineCount), `repeat it with: npm run sim -- --seed ${seed} --print`]
      : []),
  ].join("\n");
}

function textOf(error: unknown): string {
  return isError(error) ? `${error.name}: ${error.message}` : String(error);
}
