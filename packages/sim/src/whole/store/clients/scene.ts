import type { NodeId } from "@quorate/core";
import type { Trace } from "../../../engine/trace.ts";
import type { WholeCoverage } from "../../plan/coverage.ts";
import type { WholePlan } from "../../plan/plan.ts";
import type { Timeline } from "../../ports/timeline.ts";
import type { LeaseJudge } from "../judges/leases.ts";
import type { WriteJudge } from "../judges/writes.ts";
import type { Ledger } from "../model/ledger.ts";

/** What the clients of a store share: their world, and the judges that hear what they are told. */
export interface Scene {
  readonly world: {
    readonly plan: WholePlan;
    readonly timeline: Timeline;
    readonly trace: Trace;
    readonly coverage: WholeCoverage;
    readonly leaders: readonly NodeId[];
    readonly isHealed: boolean;
    broken(error: unknown): void;
  };
  readonly ledger: Ledger;
  readonly writes: WriteJudge;
  readonly leases: LeaseJudge;
}
