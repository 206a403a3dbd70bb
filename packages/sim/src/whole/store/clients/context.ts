import type { StorePlatform } from "@quorate/coordinate";
import type { NodeId } from "@quorate/core";
import type { Trace } from "../../../engine/trace.ts";
import type { WholeCoverage } from "../../plan/coverage.ts";
import type { WholePlan } from "../../plan/plan.ts";
import type { Life, Timeline } from "../../ports/timeline.ts";
import type { LeaseChecker } from "../checkers/leases.ts";
import type { Visitors } from "../checkers/visitors.ts";
import type { WriteOrderChecker } from "../checkers/write-order.ts";
import type { WriteChecker } from "../checkers/writes.ts";
import type { ReferenceStore } from "../model/reference-store.ts";

/** The model of one group's store, and the checkers that compare its answers with that model. */
export interface StoreCheckers {
  readonly reference: ReferenceStore;
  readonly writes: WriteChecker;
  /** Undefined if the network may reorder frames. */
  readonly order: WriteOrderChecker | undefined;
  readonly leases: LeaseChecker;
}

/** What the clients of a store share: their world, and the checkers that hear what they are told. */
export interface ClientContext extends StoreCheckers {
  readonly world: {
    readonly plan: WholePlan;
    readonly timeline: Timeline;
    readonly trace: Trace;
    readonly coverage: WholeCoverage;
    readonly leaders: readonly NodeId[];
    readonly isHealed: boolean;
    broken(error: unknown): void;
  };
  readonly visitors: Visitors;
  /** What a store in the process with this life knows of others; in some worlds, nothing. */
  processesOf(life: Life): Pick<StorePlatform, "processes">;
}
