import type { NodeId } from "@quorate/core";
import type { Computer } from "../../../src/whole/computers/computer.ts";
import type { ComputerWorld } from "../../../src/whole/computers/world.ts";
import type { WholeCoverageKind } from "../../../src/whole/plan/coverage.ts";
import { faultNames, type WholePlan } from "../../../src/whole/plan/plan.ts";
import {
  backupOperationNames,
  type ClusterPlan,
  hostOperationNames,
  overlapNames,
  troubleNames,
} from "./plan.ts";

const eventKinds = [
  "call-without-copy",
  "call-to-removed-group",
  "call-to-copy-after-removal",
  "removal-beside-open-copy",
  "removal-waits-for-working-group",
  "apply-stalled",
  "successor-waits-for-call",
  "returning-copy-waits-for-call",
  "machine-made-again",
  "machine-made-for-successor",
  "durable-state-kept",
  "durable-state-emptied",
  "idle-leader-replaced",
  "idle-beside-trouble",
  "copy-moved",
  "copy-failed",
  "host-failed",
  "host-stopped-when-removed",
  "save-without-copy",
  "save-failed",
  "restore-meets-crash",
  "restore-meets-close",
  "restore-meets-cut",
  "restore-meets-removal",
  "restore-failed-half-way",
  "restore-finished-unanswered",
  "shards-restored",
  "durable-state-restored",
  "restored-command-repeated",
  "copy-joins-restored-group",
  "look-up-denied",
] as const;

/** What these runs have in common with those of one group. */
const sharedKinds: readonly WholeCoverageKind[] = [
  ...faultNames,
  "frame-lost",
  "frame-duplicated",
  "frame-reordered",
  "frame-cut-off",
  "frame-clogged",
  "crash-with-disk-call-under-way",
  "disk-full-refused",
  "write-applied",
  "write-failed",
  "write-unknown",
  "read-answered",
  "read-lease-at-leader",
  "session-command-applied",
  "session-once-replayed",
  "snapshot-restored",
  "slow-machine",
  "durable-machine",
];

/** One of `hostsCoverageKinds`, or another that whole replicas count. */
export type HostsCoverageKind =
  | WholeCoverageKind
  | (
      | typeof troubleNames
      | typeof hostOperationNames
      | typeof overlapNames
      | typeof backupOperationNames
      | typeof eventKinds
    )[number]
  | "live-answer-changed";

/** Everything that must have occurred in a range of runs of hosts, or the range proves little. */
export const hostsCoverageKinds: readonly HostsCoverageKind[] = [
  ...sharedKinds,
  ...troubleNames,
  ...hostOperationNames,
  ...overlapNames,
  ...backupOperationNames,
  ...eventKinds,
];

/** What the parts of a cluster need of it. */
export interface ClusterContext extends ComputerWorld {
  readonly plan: WholePlan;
  readonly clusterPlan: ClusterPlan;
  /** The hosts that have run at some time, and may run again. */
  readonly born: readonly NodeId[];
  /** The hosts that were given to `members.remove`, whether or not that has resolved. */
  readonly givenUp: ReadonlySet<NodeId>;
  /** In milliseconds. */
  readonly now: () => number;
  host(node: NodeId): Computer;
  /** A state machine on `host` has applied `count` commands. */
  applied(host: NodeId, count: number): void;
  count(kind: HostsCoverageKind): void;
  /** Adds a line to the trace. */
  tell(text: () => string): void;
  /** Runs a checker. The library would take what that throws for an error of the user's. */
  check(check: () => void): void;
  /** Something happened that must never happen: the run ends with the first of these. */
  broken(error: unknown): void;
}
