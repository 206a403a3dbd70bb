import type { Processes } from "@quorate/coordinate";
import type { Draw } from "../../engine/draw.ts";
import type { FrameNetwork } from "../ports/frame-network.ts";
import type { DeployCheckers } from "./checkers/all.ts";
import { type DeployPlan, episodeNames } from "../plan/deploy-plan.ts";
import type { RelayWorld } from "./relay.ts";

const eventKinds = [
  "process-stopped",
  "process-killed",
  "process-proven-gone",
  "machine-rebooted",
  "stopped-during-run",
  "job-started",
  "job-retried",
  "job-reported",
  "job-requested",
  "job-paused",
  "lock-held",
  "lock-led",
  "lock-lost",
  "lease-lost",
  "store-expire",
  "warned",
] as const;

/** Everything that must have occurred in a range of runs of a service, or the range proves little. */
export const deployCoverageKinds: readonly DeployCoverageKind[] = [...episodeNames, ...eventKinds];

/** One of those. */
export type DeployCoverageKind = (typeof episodeNames)[number] | (typeof eventKinds)[number];

/** What the processes of a service need of their world. */
export interface DeployContext extends RelayWorld {
  readonly plan: DeployPlan;
  readonly draw: Draw;
  readonly network: FrameNetwork;
  readonly checkers: DeployCheckers;
  /** The longest that a disk takes to write or to sync, in milliseconds. */
  readonly diskMs: number;
  /** For how long the task of the leader blocks the event loop when it begins. */
  readonly taskBlockMs: number;
  /** What the process of this name can know of the others. */
  processesOf(name: string): Processes;
  count(kind: DeployCoverageKind): void;
  /** Adds a line to the trace. */
  tell(text: () => string): void;
  /** Something happened that must never happen: the run ends with the first of these. */
  broken(error: unknown): void;
}
