import type { EntryId, NodeId } from "@quorate/core";
import type { openReplica, ReplicaEvent, ReplicaStatus } from "@quorate/runtime";
import type { FrameNetwork } from "../ports/frame-network.ts";
import type { DiskCall } from "../ports/timed-disk.ts";
import type { Life, Timeline } from "../ports/timeline.ts";
import type { WholeCoverage } from "../plan/coverage.ts";
import type { WholePlan } from "../plan/plan.ts";
import type { TimingPlan } from "../plan/timing.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import type { Program } from "./process.ts";

/** The function that starts a replica, in any release. */
export type OpenReplica = typeof openReplica;

/** What a computer needs from its world. */
export interface ComputerWorld {
  readonly plan: Pick<WholePlan, keyof TimingPlan | "deferUs" | "diskUsMax">;
  readonly timeline: Timeline;
  readonly coverage: WholeCoverage;
  diskCalled(node: NodeId, call: DiskCall, name: string): void;
}

/** What a host needs from its world. */
export interface HostWorld<Query, Answer> extends ComputerWorld {
  readonly plan: WholePlan;
  /** Whether there are no faults any more. */
  readonly isHealed: boolean;
  /** The initial members. */
  readonly founders: readonly NodeId[];
  readonly network: FrameNetwork;
  /** The commands that any replica has applied. */
  readonly log: { readonly commands: readonly EntryId[] };
  /** Whether `node` runs a witness, and so no program. */
  isWitness(node: NodeId): boolean;
  /** The earlier release that the process with the number `run` of `node` is of, if any. */
  readonly releaseOf: ((node: NodeId, run: number) => OpenReplica | undefined) | undefined;
  newProgram(life: Life, clock: SkewedClock): Program<Query, Answer>;
  /** A replica has started with this status. */
  started(node: NodeId, status: ReplicaStatus): void;
  /** A replica could not start. */
  refused(node: NodeId, error: Error): void;
  /** A process ended, and will not be heard from again. */
  ended(node: NodeId): void;
  replicaEvent(node: NodeId, event: ReplicaEvent): void;
  /** Whether a replica of `node` may find that its state differs from the group's. */
  mayDiffer(node: NodeId): boolean;
  /** Does something later, unless the world has been healed by then. */
  later(forMs: number, act: () => void): void;
  broken(error: unknown): void;
}
