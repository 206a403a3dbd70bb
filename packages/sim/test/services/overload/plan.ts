import { figure, flag, listOf, objectOf, oneOf, optional, whole } from "@quorate/wire";
import { Draw } from "../../../src/engine/draw.ts";
import { loadNames } from "../../../src/whole/plan/coverage.ts";
import type { PlanFormat } from "../../../src/whole/scripted/scenario.ts";

/** Where the callers are. An `outsider` is a host without a copy of the group, or else a follower. */
const siteNames = ["leader", "follower", "all", "outsider"] as const;

/** What else happens during a load. */
const disturbanceNames = ["kill-leader", "power-loss", "restart-leader", "loss", "resets"] as const;

/** One load, from its beginning until the group has recovered. */
export interface LoadEpisode {
  readonly load: (typeof loadNames)[number];
  /**
   * For callers that do not wait, their rate as a multiple of the capacity. For a burst, waiting callers and
   * a large command, the share of the largest such load that must complete.
   */
  readonly factor: number;
  readonly at: (typeof siteNames)[number];
  readonly inSessions?: boolean | undefined;
  /** Whether the disk of the leader has no limit, so that only those of the followers hold the group up. */
  readonly isLeaderDiskFast?: boolean | undefined;
  /** For `rising-delay`, the part of the base latency that rises. */
  readonly rises?: "roundTripMs" | "syncMs" | "applyCallMs" | undefined;
  /** With a disturbance, only safety and recovery are demanded. */
  readonly disturbance?: (typeof disturbanceNames)[number] | undefined;
}

/** How fast the links, the disk and the state machine of a computer are. A rate of 0 means no limit. */
export interface Speeds {
  /** The rate of each direction of each link. */
  readonly linkBytesPerSecond: number;
  readonly diskBytesPerSecond: number;
  readonly roundTripMs: number;
  readonly syncMs: number;
  /** How long `apply` takes for each call, and in addition for each command. */
  readonly applyCallMs: number;
  readonly applyCommandMs: number;
}

/** A group with the default options, its bottleneck, and its loads. */
export interface OverloadPlan extends Speeds {
  readonly seed: number;
  /** Whether the group is one of three on hosts. Otherwise each replica has a process of its own. */
  readonly onHosts: boolean;
  readonly nodes: number;
  readonly commandBytes: number;
  readonly episodes: readonly LoadEpisode[];
}

/** How these plans are written down. */
export function overloadFormat(): PlanFormat<OverloadPlan> {
  return {
    service: "overload",
    calmPlan: {
      seed: 1,
      onHosts: false,
      nodes: 3,
      commandBytes: 16_384,
      linkBytesPerSecond: 0,
      diskBytesPerSecond: 0,
      roundTripMs: 0,
      syncMs: 0,
      applyCallMs: 0,
      applyCommandMs: 0,
      episodes: [],
    },
    planShape: objectOf<OverloadPlan>({
      seed: whole,
      onHosts: flag,
      nodes: whole,
      commandBytes: whole,
      linkBytesPerSecond: whole,
      diskBytesPerSecond: whole,
      roundTripMs: whole,
      syncMs: whole,
      applyCallMs: whole,
      applyCommandMs: whole,
      episodes: listOf(
        objectOf<LoadEpisode>({
          load: oneOf(...loadNames),
          factor: figure,
          at: oneOf(...siteNames),
          inSessions: optional(flag),
          isLeaderDiskFast: optional(flag),
          rises: optional(oneOf("roundTripMs", "syncMs", "applyCallMs")),
          disturbance: optional(oneOf(...disturbanceNames)),
        }),
      ),
    }),
  };
}

/** Draws the plan of a seed. Rates are low, since a run costs processor time for each command and byte. */
export function drawOverloadPlan(seed: number): OverloadPlan {
  const draw = new Draw(seed, 95);
  const plan: OverloadPlan = {
    ...overloadFormat().calmPlan,
    seed,
    onHosts: seed % 3 === 0,
    nodes: draw.pick([3, 3, 3, 5]),
    roundTripMs: draw.pick([0, 2, 20, 100, 300]),
    syncMs: draw.pick([0, 0, 3, 20, 100]),
    ...drawBottleneck(draw),
  };
  const episodes = Array.from({ length: draw.between(1, 2) }, () => drawEpisode(draw, plan));
  return { ...plan, episodes };
}

function drawBottleneck(draw: Draw): Partial<OverloadPlan> {
  const kind = draw.pick(["links", "links", "links", "disks", "commands", "both", "calls"]);
  if (kind === "links") {
    const linkBytesPerSecond = draw.pick([250_000, 250_000, 500_000, 500_000, 1e6, 2.5e6]);
    return { linkBytesPerSecond, commandBytes: linkBytesPerSecond / draw.pick([10, 25, 50, 125]) };
  }
  if (kind === "disks") {
    const diskBytesPerSecond = draw.pick([2e6, 2e6, 4e6]);
    return { diskBytesPerSecond, commandBytes: diskBytesPerSecond / draw.pick([10, 25, 125]) };
  }
  return {
    applyCommandMs: kind === "calls" ? 0 : draw.pick([5, 15, 60]),
    applyCallMs: kind === "commands" ? 0 : draw.pick([30, 100, 300]),
    commandBytes: draw.pick([10, 200]),
  };
}

function drawEpisode(draw: Draw, plan: OverloadPlan): LoadEpisode {
  const hasRate = plan.linkBytesPerSecond + plan.diskBytesPerSecond > 0;
  const others = loadNames.filter(
    (name) => name !== "overload" && (hasRate || name !== "large-command"),
  );
  // A cost for each call alone limits nothing, since batches grow.
  const isOverload = (hasRate || plan.applyCommandMs > 0) && draw.chance(500);
  const load = isOverload ? "overload" : draw.pick(others);
  return {
    load,
    factor: draw.pick(factors[load]),
    at: draw.pick(siteNames.filter((name) => plan.onHosts || name !== "outsider")),
    inSessions: draw.chance(400) || undefined,
    rises:
      load === "rising-delay" ? draw.pick(["roundTripMs", "syncMs", "applyCallMs"]) : undefined,
    disturbance: isOverload && draw.chance(300) ? draw.pick(disturbanceNames) : undefined,
    isLeaderDiskFast: (isOverload && plan.diskBytesPerSecond > 0 && draw.chance(300)) || undefined,
  };
}

const factors: Readonly<Record<LoadEpisode["load"], readonly number[]>> = {
  overload: [1.3, 2, 2, 5, 5],
  "light-load": [0.1, 0.5, 0.5],
  "rising-delay": [0.2, 0.5],
  "slow-minority": [0.3, 0.5],
  burst: [0.5, 1, 1],
  "waiting-callers": [0.2, 0.5, 1],
  "large-command": [0.5, 1, 1],
};
