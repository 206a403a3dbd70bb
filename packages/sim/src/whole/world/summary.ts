import type { WholeCoverageKind } from "../plan/coverage.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { WholeWorld } from "./world.ts";

/** What identifies a run, and how much happened in it. */
export interface RunSummary {
  readonly hash: string;
  readonly eventCount: number;
  readonly simulatedMs: number;
  readonly coverage: ReadonlyMap<WholeCoverageKind, number>;
}

/** Sums up the run of a world so far. */
export function summaryOf<Query, Answer>(world: WholeWorld<Query, Answer>): RunSummary {
  return {
    hash: world.trace.hash,
    eventCount: world.timeline.eventCount,
    simulatedMs: world.timeline.now / usPerMs,
    coverage: world.coverage.counts,
  };
}
