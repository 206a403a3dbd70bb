import { flag, integerFrom, listOf, objectOf, oneOf, optional, whole } from "@quorate/wire";
import { Draw } from "../../../src/engine/draw.ts";
import { keepsDefaults } from "../../../src/plan/defaults.ts";
import type { PlanFormat } from "../../../src/whole/scripted/scenario.ts";

/** The faults that slow one member down. */
const memberFaults = ["slow-syncs", "slow-apply", "late-loop", "distance", "packet-loss"] as const;

/** The faults of the link between a member and a follower. */
const linkFaults = ["slow-link", "cut-link"] as const;

/** The faults of a whole group. */
const groupFaults = ["noise", "overloaded-links", "overloaded-apply"] as const;

/** The faults of a follower beside which the leader shuts down. */
const shutdownFaults = ["replay", "hung-apply", "hung-disk", "hung-process"] as const;

/** The faults of all disks, during which the leader is lost. Each sync outlasts the election timeout. */
const electionFaults = ["slow-election"] as const;

/** The name of a lasting fault. */
export type SlowFault = (
  | typeof memberFaults
  | typeof linkFaults
  | typeof groupFaults
  | typeof shutdownFaults
  | typeof electionFaults
)[number];

/** Returns the names of all faults. */
export function slowFaults(): readonly SlowFault[] {
  return [...memberFaults, ...linkFaults, ...groupFaults, ...shutdownFaults, ...electionFaults];
}

/** Whether the leader shuts down during `fault`. */
export function hasShutdown(fault: SlowFault): boolean {
  return shutdownFaults.some((name) => name === fault);
}

/** Whether `fault` strikes a link, and leaves the members at both ends sound. */
export function isOfLink(fault: SlowFault): boolean {
  return linkFaults.some((name) => name === fault);
}

/** Who has a fault. With `each-leader`, the fault moves to whichever member leads. */
const victimNames = ["leader", "follower", "non-voter", "all", "each-leader"] as const;

/** One fault, from its beginning until the group has recovered. */
export interface SlowEpisode {
  readonly fault: SlowFault;
  readonly on: (typeof victimNames)[number];
  /** The time of a sync, a call of `apply`, a block of the event loop or a round trip. @default 300 */
  readonly ms?: number | undefined;
  /** How long the fault lasts, by default a minute; or how long it precedes a shutdown, by default 4 s. */
  readonly forMs?: number | undefined;
  /** How an operator chooses the victim as the leader: a leader before its fault, a follower during it. */
  readonly chosenBy?: "priority" | "transfer" | undefined;
}

/** A group, and what is slow in it. */
export interface SlownessPlan {
  readonly seed: number;
  /** Replicas with a process each, stores that form their group, or one of three groups on hosts. */
  readonly runs: "replicas" | "instances" | "hosts";
  readonly voters: number;
  /** Whether there is also a learner, or a host without a copy of the group. */
  readonly hasNonVoter: boolean;
  /** Without lease reads, which instances never have, all options have their defaults. */
  readonly leaseReads: boolean;
  /** What sound links and disks add to the times of the world. */
  readonly roundTripMs: number;
  readonly syncMs: number;
  /** How often each computer gets a write and a read. */
  readonly callEveryMs: number;
  readonly episodes: readonly SlowEpisode[];
}

/** How these plans are written down. */
export function slownessFormat(): PlanFormat<SlownessPlan> {
  return {
    service: "slowness",
    calmPlan: {
      seed: 1,
      runs: "replicas",
      voters: 3,
      hasNonVoter: false,
      leaseReads: false,
      roundTripMs: 0,
      syncMs: 0,
      callEveryMs: 500,
      episodes: [],
    },
    planShape: objectOf<SlownessPlan>({
      seed: whole,
      runs: oneOf("replicas", "instances", "hosts"),
      voters: oneOf(3, 5),
      hasNonVoter: flag,
      leaseReads: flag,
      roundTripMs: whole,
      syncMs: whole,
      callEveryMs: integerFrom(50),
      episodes: listOf(
        objectOf<SlowEpisode>({
          fault: oneOf(...slowFaults()),
          on: oneOf(...victimNames),
          ms: optional(whole),
          forMs: optional(whole),
          chosenBy: optional(oneOf("priority", "transfer")),
        }),
      ),
    }),
  };
}

/** Draws the plan of a seed. */
export function drawSlownessPlan(seed: number): SlownessPlan {
  const draw = new Draw(seed, 101);
  const runs = draw.pick(["replicas", "replicas", "instances", "hosts"] as const);
  const plan: SlownessPlan = {
    seed,
    runs,
    voters: draw.pick([3, 3, 5]),
    hasNonVoter: draw.chance(250),
    leaseReads: draw.chance(300) && runs !== "instances" && !keepsDefaults(seed),
    roundTripMs: draw.pick([0, 2, 10]),
    syncMs: draw.pick([0, 3, 10]),
    callEveryMs: draw.pick([200, 500, 500, 1000]),
    episodes: [],
  };
  // Only the last episode may leave an operator's choice behind, or a group that waits between handovers.
  const first = runs !== "hosts" && draw.chance(200) ? [drawOneSlow(draw, plan)] : [];
  const drawLast = draw.pick([drawOneSlow, drawOneSlow, drawChosen, drawNoGain, drawShutdown]);
  return { ...plan, episodes: [...first, drawLast(draw, plan), ...drawSlowElection(draw)] };
}

function drawSlowElection(draw: Draw): readonly SlowEpisode[] {
  const ms = draw.pick([1200, 2000, 3000, 6000, 15_000]);
  return draw.chance(250) ? [{ fault: "slow-election", on: "all", ms }] : [];
}

function drawOneSlow(draw: Draw, plan: SlownessPlan): SlowEpisode {
  const fault = drawFault(draw, plan, [...memberFaults, ...linkFaults]);
  const isOutside = plan.hasNonVoter && draw.chance(300);
  return {
    fault,
    on: isOutside ? "non-voter" : draw.pick(["leader", "leader", "follower"]),
    ms: draw.pick(fault === "slow-syncs" ? [200, 300, 1000, 3000] : [200, 300, 400]),
    // Placement leaves a new leader alone for ten minutes in any case.
    forMs: draw.chance(150) ? (plan.runs === "hosts" ? 720_000 : 300_000) : undefined,
  };
}

function drawChosen(draw: Draw, plan: SlownessPlan): SlowEpisode {
  return {
    fault: drawFault(draw, plan, [...memberFaults, "distance", "cut-link"]),
    on: draw.pick(["leader", "follower"]),
    forMs: draw.pick([60_000, 60_000, 240_000]),
    chosenBy: plan.runs === "replicas" && draw.chance(700) ? "priority" : "transfer",
  };
}

function drawNoGain(draw: Draw, plan: SlownessPlan): SlowEpisode {
  const forMs = draw.pick([180_000, 180_000, 180_000, 720_000]);
  if (draw.chance(400)) return { fault: drawFault(draw, plan, groupFaults), on: "all", forMs };
  const on = draw.pick(["all", "each-leader"] as const);
  return { fault: drawFault(draw, plan, memberFaults), on, ms: draw.pick([70, 150, 300]), forMs };
}

function drawShutdown(draw: Draw, plan: SlownessPlan): SlowEpisode {
  // Of three voters, the follower must still acknowledge entries when the leader has gone.
  const hasSpare = plan.voters > 3 || (plan.runs === "instances" && plan.hasNonVoter);
  if (!hasSpare && plan.runs === "instances") return drawOneSlow(draw, plan);
  const fault = drawFault(draw, plan, hasSpare ? shutdownFaults : ["replay", "hung-apply"]);
  return { fault, on: "follower", forMs: draw.pick([2000, 4000, 8000]) };
}

/** A store applies its commands without waiting, and is not overloaded here. */
function drawFault(draw: Draw, { runs }: SlownessPlan, faults: readonly SlowFault[]): SlowFault {
  return draw.pick(
    faults.filter((fault) => runs !== "instances" || !/apply|replay|overloaded/.test(fault)),
  );
}
