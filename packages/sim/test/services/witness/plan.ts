import { flag, listOf, objectOf, oneOf, optional, whole } from "@quorate/wire";
import { Draw } from "../../../src/engine/draw.ts";
import { calmWholePlan, drawWholePlan, type WholePlan } from "../../../src/whole/plan/plan.ts";
import { withUnequalTiming } from "../../../src/whole/plan/timing.ts";
import type { PlanFormat } from "../../../src/whole/scripted/scenario.ts";
import {
  casualties,
  changeKinds,
  changePreludes,
  type ChangeStep,
  changeSteps,
  drawInterruption,
  type InterruptionPlan,
  interruptionShape,
  learnerTroubles,
  type Obstacle,
  obstacles,
  type SkipMoment,
  skipMoments,
} from "./change-plan.ts";
import {
  drawFault,
  drawFlood,
  drawMeans,
  type FaultPlan,
  floodedWorldOf,
  type FloodPlan,
  floodShapes,
  harms,
  preludes,
  victims,
  type WitnessMeans,
} from "./flood-plan.ts";

/** The seeds below this one have only lags, changes and losses. Tests and mutants name some of them. */
const firstWideSeed = 100;

/** What keeps followers from getting entries. In a group of five, two members may lag at once. */
const lags = ["member-down", "member-cut", "member-full", "witness-down", "witness-full"] as const;

/** What an operator asks for. With `random`, several requests of any kind overlap. */
const changes = [
  "add",
  "remove",
  "remove-leader",
  "replace-member",
  "replace-witness",
  "random",
] as const;

/** The machine that is lost with its disk. A `follower` has state, and has not lagged. */
const losses = ["leader", "follower", "witness"] as const;

/** What happens between two moments at which the group is complete and calm, in the order of the fields. */
export interface WitnessEpisode {
  /** Large writes, in addition to the usual calls. */
  readonly flood?: FloodPlan | undefined;
  /** Each of the next four is a whole episode, and the fields after it are ignored. The first two need a flood. */
  readonly fault?: FaultPlan | undefined;
  readonly interruption?: InterruptionPlan | undefined;
  /** Only for a group of three voters. */
  readonly obstacle?: Obstacle | undefined;
  readonly forcedSkip?: SkipMoment | undefined;
  /** Whether random faults strike processes, disks, clocks and links, until the lag ends. */
  readonly isRough?: boolean | undefined;
  readonly lag?: (typeof lags)[number] | undefined;
  /** Whether a member dies for good, and writes go on until the witness's small disk is nearly full. */
  readonly fillsLog?: boolean | undefined;
  readonly change?: (typeof changes)[number] | undefined;
  /** The lag ends in the moment of this loss. The others must serve, and then replace the machine. */
  readonly loss?: (typeof losses)[number] | undefined;
}

/** A group with a witness, and what happens to it. */
export interface WitnessPlan extends WitnessMeans {
  readonly seed: number;
  /** How many voters with state the group has besides its witness. */
  readonly members: number;
  readonly hasLearner: boolean;
  readonly isDurable: boolean;
  readonly isTyped: boolean;
  /** Whether the seed also draws the options of the replicas, and the speeds of disks and links. */
  readonly drawsOptions: boolean;
  /** The round trip between the two sites of the members, in the world of a flood. */
  readonly siteRoundTripMs: number;
  readonly episodes: readonly WitnessEpisode[];
}

/** What a run counts, besides what every world of whole replicas does. */
export type WitnessCoverageKind =
  | `lag-${(typeof lags)[number]}`
  | `change-${(typeof changes | typeof changeKinds)[number]}`
  | `change-after-${(typeof changePreludes)[number]}`
  | `loss-of-${(typeof losses | typeof casualties)[number]}`
  | `loss-when-${ChangeStep}`
  | `learner-${(typeof learnerTroubles)[number]}`
  | `obstacle-${Obstacle}`
  | `flood-${(typeof victims | typeof harms | typeof preludes)[number]}`
  | (typeof happenings)[number];

const happenings = [
  "witness-led",
  "witness-log-filled",
  "witness-behind",
  "fault-in-joint",
  "flood-amid-faults",
  "flood-refused",
  "pause-for-change",
  "pause-repeated",
  "wait-reported",
  "skip-allowed",
  "skip-refused",
  "typed-state",
  "if-term-applied",
  "if-term-refused",
] as const;

/** Returns all that a run counts. */
export function witnessCoverageKinds(): readonly WitnessCoverageKind[] {
  return [
    ...lags.map((name) => `lag-${name}` as const),
    ...[...new Set([...changes, ...changeKinds])].map((name) => `change-${name}` as const),
    ...changePreludes.map((name) => `change-after-${name}` as const),
    ...[...new Set([...losses, ...casualties])].map((name) => `loss-of-${name}` as const),
    ...changeSteps.map((name) => `loss-when-${name}` as const),
    ...learnerTroubles.map((name) => `learner-${name}` as const),
    ...obstacles.map((name) => `obstacle-${name}` as const),
    ...[...victims, ...harms, ...preludes].map((name) => `flood-${name}` as const),
    ...happenings,
  ];
}

const ampleMeans: WitnessMeans = { roomBytes: 0, linkBytesPerSecond: 0, roundTripMs: 0 };

/** How these plans are written down. */
export function witnessFormat(): PlanFormat<WitnessPlan> {
  const { flood, fault } = floodShapes();
  return {
    service: "witness",
    calmPlan: {
      seed: 1,
      members: 2,
      hasLearner: false,
      isDurable: false,
      isTyped: false,
      drawsOptions: false,
      ...ampleMeans,
      siteRoundTripMs: 0,
      episodes: [],
    },
    planShape: objectOf<WitnessPlan>({
      seed: whole,
      members: oneOf(2, 3, 4),
      hasLearner: flag,
      isDurable: flag,
      isTyped: flag,
      drawsOptions: flag,
      roomBytes: whole,
      linkBytesPerSecond: whole,
      roundTripMs: whole,
      siteRoundTripMs: whole,
      episodes: listOf(
        objectOf<WitnessEpisode>({
          flood: optional(flood),
          fault: optional(fault),
          interruption: optional(interruptionShape()),
          obstacle: optional(oneOf(...obstacles)),
          forcedSkip: optional(oneOf(...skipMoments)),
          isRough: optional(flag),
          lag: optional(oneOf(...lags)),
          fillsLog: optional(flag),
          change: optional(oneOf(...changes)),
          loss: optional(oneOf(...losses)),
        }),
      ),
    }),
  };
}

/** Draws the plan of a seed. From 100 on, the multiples of three aim at changes, and the next seeds have floods. */
export function drawWitnessPlan(seed: number): WitnessPlan {
  const plan = drawLagPlan(seed);
  if (seed < firstWideSeed || seed % 3 === 2) return plan;
  return seed % 3 === 1 ? withFloods(plan) : withChange(plan);
}

/** Draws a plan of lags, changes and losses, for any seed. From 100 on, some have typed state. */
export function drawLagPlan(seed: number): WitnessPlan {
  const draw = new Draw(seed, 111);
  return {
    seed,
    members: draw.pick([2, 2, 4]),
    hasLearner: draw.chance(250),
    isDurable: draw.chance(300),
    isTyped: seed >= firstWideSeed && new Draw(seed, 117).chance(250),
    drawsOptions: draw.chance(600),
    ...ampleMeans,
    siteRoundTripMs: 0,
    episodes: Array.from({ length: draw.between(1, 3) }, () => drawEpisode(draw)),
  };
}

function withChange(lagPlan: WitnessPlan): WitnessPlan {
  const draw = new Draw(lagPlan.seed, 118);
  const drawsOptions = draw.chance(850);
  const plan = {
    ...lagPlan,
    hasLearner: false,
    drawsOptions,
    siteRoundTripMs: draw.pick([2, 10, 40]),
  };
  if (draw.chance(200)) {
    return {
      ...plan,
      members: draw.pick([2, 2, 4]),
      episodes: [{ forcedSkip: draw.pick(skipMoments) }],
    };
  }
  if (draw.chance(150)) {
    return { ...plan, members: 2, episodes: [{ obstacle: draw.pick(obstacles) }] };
  }
  const members = draw.pick([2, 2, 4, 4, 4]);
  const interruption = drawInterruption(draw, members);
  const means = drawMeans(draw, drawsOptions);
  const episodes = [{ flood: drawFlood(draw, means), interruption }];
  // While a witness is away, the leader may append more than fits on its disk.
  const roomBytes = interruption.isWitnessAway === true ? 0 : means.roomBytes;
  return { ...plan, members, ...means, roomBytes, episodes };
}

function withFloods(plan: WitnessPlan): WitnessPlan {
  const draw = new Draw(plan.seed, 115);
  const members = draw.pick([2, 2, 2, 3, 4]);
  const drawsOptions = draw.chance(850);
  const means = drawMeans(draw, drawsOptions);
  const episodes = Array.from({ length: draw.pick([1, 1, 2]) }, (): WitnessEpisode => {
    const flood = drawFlood(draw, means);
    if (draw.chance(650)) return { flood, fault: drawFault(draw, members) };
    const { fillsLog: _, ...episode } = drawEpisode(draw);
    return { flood, ...episode };
  });
  return { ...plan, members, drawsOptions, ...means, episodes };
}

/** Whether an episode of `plan` has a flood, if only one of small writes. */
export function hasFloods({ episodes }: WitnessPlan): boolean {
  return episodes.some(
    ({ flood, obstacle, forcedSkip }) => (flood ?? obstacle ?? forcedSkip) !== undefined,
  );
}

function drawEpisode(draw: Draw): WitnessEpisode {
  if (draw.chance(120)) return { fillsLog: true };
  return {
    isRough: draw.chance(500),
    lag: draw.pick([undefined, "member-down", "member-cut", ...lags]),
    change: draw.pick([undefined, undefined, "replace-witness", "random", ...changes]),
    loss: draw.pick([undefined, "leader", "leader", ...losses]),
  };
}

/** The world of `plan`. */
export function wholePlanOf(plan: WitnessPlan): WholePlan {
  const { seed, drawsOptions } = plan;
  return {
    ...(hasFloods(plan) ? floodedWorldOf : tinyWorldOf)(seed, drawsOptions),
    seed,
    nodes: plan.members + 1,
    spares: 20,
    memberBits: 2 ** 30 - 1,
    durableMachine: Number(plan.isDurable),
  };
}

/** A world whose members drop all that they may, every few entries. */
function tinyWorldOf(seed: number, drawsOptions: boolean): WholePlan {
  const drawn = drawsOptions
    ? withUnequalTiming(drawWholePlan(seed), 2)
    : { ...calmWholePlan, earlyElections: 1 };
  return {
    ...drawn,
    othersAreFull: 0,
    // Nothing else keeps a removed node from deposing every leader.
    checkQuorum: drawn.preVote === 0 ? 1 : drawn.checkQuorum,
    segmentBytes: 2048,
    reserveBytes: 4096,
    diskBytes: 0,
    snapshotEveryCount: Math.min(drawn.snapshotEveryCount, 10),
    snapshotTailCount: 0,
    snapshotTailBytes: 0,
    snapshotKeepBytesMax: new Draw(seed, 112).pick([0, 0, 500, 1_000_000]),
    // An episode needs several new connections and snapshots, so these must not take long.
    snapshotBytesPerSecond: 0,
    snapshotChunkBytes: Math.max(64, drawn.snapshotChunkBytes),
    snapshotWindowBytes: Math.max(64, drawn.snapshotWindowBytes),
    lookupMs: 0,
    narrowPerMille: 0,
  };
}
