import type { Processes } from "@quorate/coordinate";
import type { MemoryDisk } from "@quorate/wal/testing";
import type { FormingOptions } from "@quorate/runtime";
import { episodeNamesOf, type EpisodeName, type Membership } from "./episode-names.ts";
import type { PlatformPlan } from "./plan.ts";
import type { PlatformCheckers } from "./checkers/all.ts";
import type { CheckedTarget } from "./checkers/backups.ts";
import type { Group } from "./checkers/origins.ts";
import type { RivalChecker } from "./checkers/rivals.ts";
import type { EndpointWorld } from "./ports/endpoint.ts";
import type { Machine } from "./ports/machine.ts";
import type { RelayWorld } from "./relay.ts";

const eventKinds = [
  "process-stopped",
  "process-killed",
  "process-proven-gone",
  "process-exited",
  "exited-after-signal",
  "exited-with-lock",
  "exited-during-run",
  "claim-retracted",
  "application-blocked",
  "lock-taken-from-hung",
  "member-silent",
  "question-unanswered",
  "machine-rebooted",
  "stopped-during-run",
  "key-written",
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
  "store-expire-keys",
  "store-rate-limited",
  "store-limit-exceeded",
  "mirror-changed",
  "warned",
] as const;

const formingKinds = [
  "founded",
  "joined",
  "removed",
  "met",
  "yielded",
  "continued",
  "left",
  "ordered",
] as const;

/** An episode or an event that a run of the platform counts. */
export type PlatformCoverageKind = EpisodeName | (typeof eventKinds | typeof formingKinds)[number];

/** Everything that must have occurred in a range of runs, or the range proves little. */
export function platformCoverageKinds(membership: Membership): readonly PlatformCoverageKind[] {
  return [
    ...episodeNamesOf(membership),
    ...eventKinds,
    ...(membership === "forming" ? formingKinds : []),
  ];
}

/** A data directory, which may outlast its process and move to another computer. */
export interface Folder {
  memory: MemoryDisk;
  /** The group of the log that was last opened in this directory. */
  group?: Group;
}

/** What the platform gives a process. */
export interface Setup extends FormingOptions {
  readonly address: string;
  readonly machine: Machine;
  /** A process without a directory is a client of the group, not a member. */
  readonly folder: Folder | undefined;
  /** The version of the application, which decides the schedules of its jobs. */
  readonly version: number;
  readonly clusterId: string;
  /** An instance uses this backup target if the plan has a `backupIntervalMs`. */
  readonly target: CheckedTarget;
  /** Whether the process is of a trial or of staging, with the same names but its own data. */
  readonly isTrial?: boolean;
  /** The names by which the service of the process is discovered. */
  readonly names?: readonly string[];
  /** The newest format of the store that the process claims to read, as an older release would. */
  readonly newestFormat?: number;
  /** How much longer each chunk of a snapshot takes to reach the process, in milliseconds. */
  readonly snapshotMs?: number;
}

/** Whether a process uses its backup target. Those of another service do not. */
export function hasBackups({ options }: PlatformPlan, { names }: Setup): boolean {
  return options.backupIntervalMs !== undefined && names?.includes("other") !== true;
}

/** What the processes on a platform need of it. */
export interface PlatformContext extends RelayWorld, EndpointWorld {
  readonly plan: PlatformPlan;
  readonly checkers: PlatformCheckers;
  readonly rivals: RivalChecker;
  /** For how long the task of the leader blocks the event loop when it begins. */
  readonly taskBlockMs: number;
  /** What the process of this name can know of the others. */
  processesOf(name: string, isMember: boolean): Processes;
  /** The process of this name runs no more code of its application, and has yet to end. */
  exiting(name: string): void;
  /** A process reports a change that may begin or end an outage. */
  changed(): void;
  count(kind: PlatformCoverageKind): void;
  /** Adds a line to the trace. */
  tell(text: () => string): void;
  /** Runs a checker inside a callback of the library. */
  check(check: () => void): void;
}
