import { figure, flag, listOf, objectOf, oneOf, optional, whole } from "@quorate/wire";
import { Draw } from "../../engine/draw.ts";
import type { MachineMethod } from "../apps/intercepted-machine.ts";
import { machineFaultNames } from "../plan/coverage.ts";
import { keepsDefaults } from "../../plan/defaults.ts";
import { defaultOptions } from "../plan/defaults.ts";
import { calmWholePlan, type WholePlan } from "../plan/plan.ts";
import type { PlanFormat } from "../scripted/scenario.ts";

/** The name of a fault of a state machine. */
export type MachineFaultName = (typeof machineFaultNames)[number];

/** What a fault does, and to which method. */
interface MachineFault {
  readonly method: MachineMethod;
  readonly effect: "awaits" | "blocks" | "hangs" | "throws";
  /** Whether each command takes the time of the episode. Otherwise each call does. */
  readonly isPerCommand?: true;
  /** The times from which a seed draws, if the fault takes time. */
  readonly timesMs?: readonly number[];
}

/** All faults. None blocks for as long as an election timeout in one step, which no leader could survive. */
export const machineFaults: Readonly<Record<MachineFaultName, MachineFault>> = {
  "apply-awaits-per-command": {
    method: "apply",
    effect: "awaits",
    isPerCommand: true,
    timesMs: [5, 15, 60],
  },
  "apply-awaits-per-call": { method: "apply", effect: "awaits", timesMs: [30, 150, 8000] },
  "apply-blocks-per-command": {
    method: "apply",
    effect: "blocks",
    isPerCommand: true,
    timesMs: [5, 15, 60],
  },
  "apply-blocks-per-call": { method: "apply", effect: "blocks", timesMs: [30, 80] },
  "apply-hangs": { method: "apply", effect: "hangs" },
  "apply-throws": { method: "apply", effect: "throws" },
  "query-hangs": { method: "query", effect: "hangs" },
  "digest-hangs": { method: "digest", effect: "hangs" },
  "pin-hangs": { method: "pin", effect: "hangs" },
  "save-throws": { method: "save", effect: "throws" },
  "restore-awaits": { method: "restore", effect: "awaits", timesMs: [3000, 25_000, 90_000] },
  "restore-hangs": { method: "restore", effect: "hangs" },
  "restore-throws": { method: "restore", effect: "throws", timesMs: [0, 3000] },
};

/** Whose state machines have a fault. A `minority` is as large as possible, and includes the leader. */
const victimNames = ["leader", "follower", "minority", "all", "joiner"] as const;

/** What else happens during a fault. Each gives a victim the chance to become the leader. */
const disturbanceNames = ["kill-leader", "isolate-leader", "transfer"] as const;

/** One fault, from its beginning until the group has recovered. */
export interface MachineEpisode {
  readonly fault: MachineFaultName;
  readonly on: (typeof victimNames)[number];
  /** How long a slow call or command takes, or how long a call takes to fail. */
  readonly ms?: number | undefined;
  /** How many additional clients write at the same moment while progress is checked. */
  readonly writers?: number | undefined;
  readonly disturbance?: (typeof disturbanceNames)[number] | undefined;
  /** Whether the leader is given a priority before the fault, so that it wants its leadership back. */
  readonly isLeaderPreferred?: boolean | undefined;
  /** Whether the victims are killed and started again in the end. Otherwise their calls return. */
  readonly restarts?: boolean | undefined;
  /** For how long calls are judged while the fault lasts. @default 16_000 */
  readonly watchMs?: number | undefined;
}

/** A group, and what happens to its state machines. */
export interface MachinesPlan {
  readonly seed: number;
  /** Whether the group is one of three on hosts. Otherwise each replica has a process of its own. */
  readonly onHosts: boolean;
  readonly nodes: number;
  readonly isDurable: boolean;
  readonly leaseReads: boolean;
  /** Whether all options have their defaults, also `leaseReads` and those of snapshots and digests. */
  readonly hasDefaults?: boolean | undefined;
  /** The maximum time of a frame, and of a write or a sync. */
  readonly latencyUsMax: number;
  readonly episodes: readonly MachineEpisode[];
}

/** How these plans are written down. */
export function machinesFormat(): PlanFormat<MachinesPlan> {
  return {
    service: "state-machines",
    calmPlan: {
      seed: 1,
      onHosts: false,
      nodes: 3,
      isDurable: false,
      leaseReads: false,
      latencyUsMax: 500,
      episodes: [],
    },
    planShape: objectOf<MachinesPlan>({
      seed: whole,
      onHosts: flag,
      nodes: whole,
      isDurable: flag,
      leaseReads: flag,
      hasDefaults: optional(flag),
      latencyUsMax: whole,
      episodes: listOf(
        objectOf<MachineEpisode>({
          fault: oneOf(...machineFaultNames),
          on: oneOf(...victimNames),
          ms: optional(figure),
          writers: optional(whole),
          disturbance: optional(oneOf(...disturbanceNames)),
          isLeaderPreferred: optional(flag),
          restarts: optional(flag),
          watchMs: optional(whole),
        }),
      ),
    }),
  };
}

/** The default timeout of a call. */
export const callTimeoutMs = 5000;

/** The computers and options of `plan`: the default timeouts, with frequent snapshots and digests. */
export function wholePlanOf(plan: MachinesPlan): WholePlan {
  return {
    ...calmWholePlan,
    seed: plan.seed,
    nodes: plan.nodes,
    spares: plan.episodes.filter(({ on }) => on === "joiner").length,
    durableMachine: Number(plan.isDurable),
    leaseReads: Number(plan.leaseReads),
    frameUsMax: plan.latencyUsMax,
    diskUsMax: plan.latencyUsMax,
    tickMs: 100,
    earlyElections: 1,
    callTimeoutMs,
    memberTimeoutMs: 60_000,
    handOverTimeoutMs: 1000,
    snapshotStallMs: 30_000,
    snapshotRetryMs: 1000,
    deadConnectionMs: 3000,
    uncommittedBytesMax: 64 * 1024 * 1024,
    unpersistedBytesMax: 64 * 1024 * 1024,
    unappliedBytesMax: 64 * 1024 * 1024,
    applyBytesMax: 4 * 1024 * 1024,
    snapshotEveryCount: 20,
    snapshotTailCount: 5,
    // No call of `apply` goes past a digest, so frequent digests would hide long batches.
    digestEveryCount: plan.episodes.some(({ fault }) => fault === "digest-hangs") ? 16 : 4096,
    ...(plan.hasDefaults === true && defaultOptions()),
  };
}

/** Draws the plan of a seed. */
export function drawMachinesPlan(
  seed: number,
  onHosts: boolean,
  hasDefaults: boolean = keepsDefaults(seed),
): MachinesPlan {
  const draw = new Draw(seed, 90);
  const nodes = draw.pick(onHosts ? [3, 3, 3, 5] : [3, 3, 3, 3, 3, 5, 5, 1]);
  const isDurable = draw.chance(500);
  // With the defaults, a run is too short for a digest, or for a follower to need a snapshot.
  const faults = machineFaultNames.filter((name) =>
    hasDefaults
      ? ["apply", "query"].includes(machineFaults[name].method)
      : name !== (isDurable ? "save-throws" : "pin-hangs"),
  );
  return {
    seed,
    onHosts,
    nodes,
    isDurable,
    leaseReads: draw.chance(300) && !hasDefaults,
    ...(hasDefaults && { hasDefaults }),
    latencyUsMax: draw.pick([500, 500, 10_000]),
    episodes: draw
      .some([...faults, "apply-hangs" as const], draw.between(1, 2))
      .map((fault) => drawEpisode(draw, fault, onHosts)),
  };
}

function drawEpisode(draw: Draw, fault: MachineFaultName, onHosts: boolean): MachineEpisode {
  const { method, timesMs } = machineFaults[fault];
  const on = draw.pick(victimsFor(fault));
  const isDisturbed = on !== "all" && on !== "joiner" && draw.chance(400);
  return {
    fault,
    on,
    ms: timesMs && draw.pick(timesMs),
    writers: method === "apply" && draw.chance(timesMs === undefined ? 200 : 800) ? 150 : undefined,
    disturbance: isDisturbed ? draw.pick(disturbanceNames) : undefined,
    // Hosts choose the leaders of their groups by themselves.
    isLeaderPreferred: (!onHosts && draw.chance(300)) || undefined,
    restarts: draw.chance(300) || undefined,
  };
}

function victimsFor(fault: MachineFaultName): readonly MachineEpisode["on"][] {
  const { method } = machineFaults[fault];
  if (method === "restore") return ["joiner", "joiner", "follower"];
  if (method === "pin") return ["leader"];
  return ["leader", "leader", "follower", "minority", "all", "all"];
}
