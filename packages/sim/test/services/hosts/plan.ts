import type { NodeId } from "@quorate/core";
import {
  flag,
  figure,
  listOf,
  objectOf,
  objectWith,
  oneOf,
  optional,
  type Shape,
  text,
  whole as count,
  word,
} from "@quorate/wire";
import { Draw } from "../../../src/engine/draw.ts";
import { withShareOfDefaults } from "../../../src/whole/plan/defaults.ts";
import {
  calmWholePlan,
  drawFaultRates,
  drawWholePlan,
  electionMsOf,
  faultNames,
  type FaultRates,
  operationNames,
  type WholePlan,
} from "../../../src/whole/plan/plan.ts";
import { withUnequalTiming } from "../../../src/whole/plan/timing.ts";

/** The spec of the group, or of the shards, that the program asks for under one name. */
export interface GroupSpec {
  readonly name: string;
  /** How many shards; 0 for a single group. */
  readonly count: number;
  readonly copies: number;
  /** The hosts that it chooses, if any. */
  readonly hosts?: readonly NodeId[] | undefined;
  /** Whether the name was restored. The program then asks for it with `create: false`. */
  readonly isRestored?: boolean | undefined;
}

/** What outlasts the other faults of an episode. The groups must cope with it before it is put right. */
export const troubleNames = [
  "host-down",
  "host-paused",
  "host-cut-off",
  "host-lost",
  "directory-lost",
  "directory-rotten",
  "machine-fails",
  "machine-hangs",
] as const;

/** The name of a trouble that can befall a host or one of its copies. */
export type TroubleName = (typeof troubleNames)[number];

/** What an operator does. */
export const hostOperationNames = [
  "group-created",
  "group-removed",
  "group-created-again",
  "host-added",
  "host-drained",
  "host-removed",
  "leadership-transferred",
] as const;

/** The name of an operation that an operator carries out on hosts and groups. */
export type HostOperationName = (typeof hostOperationNames)[number];

/** An operation that is begun together with the fault that makes an old copy outlast it. */
export const overlapNames = [
  "group-replaced-in-partition",
  "group-replaced-during-apply",
  "host-refilled-during-apply",
] as const;

/**
 * The name of an operation that is begun together with the fault that makes an old copy outlast it.
 */
export type OverlapName = (typeof overlapNames)[number];

/** What an operator does with backups, and a program with `create: false`. */
export const backupOperationNames = [
  "group-saved",
  "group-restored",
  "group-restored-as-another",
  "groups-looked-up",
] as const;

/** The name of an operation that saves, restores or looks up groups. */
export type BackupOperationName = (typeof backupOperationNames)[number];

/** A time with faults, and the calm before it. Times are in election timeouts. */
export interface Episode {
  readonly idleTimeouts: number;
  readonly timeouts: number;
  /** Whether there are other faults than its trouble. */
  readonly hasFaults: boolean;
  /** How many of the groups have clients. The others stay idle. */
  readonly calledCount: number;
  readonly trouble: TroubleName | undefined;
  readonly operations: readonly HostOperationName[];
  readonly overlap: OverlapName | undefined;
  readonly backups?: readonly BackupOperationName[] | undefined;
}

/** What all runs of hosts have: computers and links as for whole replicas, and a program. */
export interface ClusterPlan {
  /**
   * The plan of computers and links. Its nodes are the hosts, and its limits apply to every group.
   */
  readonly whole: WholePlan;
  readonly rates: FaultRates;
  /** The specs of the groups that the program asks for from the start. The name is a key of stored plans. */
  readonly wishes: readonly GroupSpec[];
  /** Whether it also has the option `groups`. */
  readonly knowsAllNames: boolean;
}

/** A cluster of hosts, and what happens to it. */
export interface HostsPlan extends ClusterPlan {
  /** Whether the groups are in place before the first episode. Otherwise its faults hit their creation. */
  readonly beginsCalm: boolean;
  readonly episodes: readonly Episode[];
}

/** A plan without faults or unusual options, in which the program asks for the given groups. */
export function calmClusterPlan(
  wishes: readonly GroupSpec[],
  given: Partial<WholePlan>,
): ClusterPlan {
  const whole = { ...calmWholePlan, ...given };
  return { whole, rates: drawFaultRates(whole), wishes, knowsAllNames: false };
}

/** Checks the plan of a scenario. */
export function hostsPlanShape(): Shape<HostsPlan> {
  return objectOf<HostsPlan>({
    whole: objectWith<WholePlan>({
      ...Object.fromEntries(Object.keys(calmWholePlan).map((name) => [name, figure])),
      // Scenarios of 0.8.0 and older lack this.
      unequalTiming: optional(figure),
    }),
    rates: objectOf<FaultRates>({
      profile: word,
      faults: listOf(oneOf(...faultNames)),
      faultGapMs: figure,
      faultMs: figure,
      lossPerMille: figure,
      duplicatePerMille: figure,
      latePerMille: figure,
      lateMs: figure,
      clients: count,
      callGapMs: figure,
      retryPerMille: figure,
      operations: listOf(oneOf(...operationNames)),
      operationGapMs: figure,
    }),
    wishes: listOf(
      objectOf<GroupSpec>({
        name: text,
        count,
        copies: count,
        hosts: optional(listOf(count)),
        isRestored: optional(flag),
      }),
    ),
    knowsAllNames: flag,
    beginsCalm: flag,
    episodes: listOf(
      objectOf<Episode>({
        idleTimeouts: count,
        timeouts: count,
        hasFaults: flag,
        calledCount: count,
        trouble: optional(oneOf(...troubleNames)),
        operations: listOf(oneOf(...hostOperationNames)),
        overlap: optional(oneOf(...overlapNames)),
        backups: optional(listOf(oneOf(...backupOperationNames))),
      }),
    ),
  });
}

/** The plan of a seed. */
export function drawHostsPlan(seed: number): HostsPlan {
  const plan = drawPlanWithoutBackups(seed);
  const draw = new Draw(seed, 66);
  return { ...plan, episodes: plan.episodes.map((episode) => withBackups(episode, draw)) };
}

/** A restore needs every host. So some of these episodes have no faults but those that are aimed at it. */
function withBackups(episode: Episode, draw: Draw): Episode {
  if (draw.chance(500)) return episode;
  const backups = draw.some(backupOperationNames, draw.pick([2, 2, 3]));
  const calm = draw.chance(400) && { hasFaults: false, trouble: undefined };
  return { ...episode, ...calm, timeouts: 16, backups };
}

/** The plan of a seed, before its saves, restores and look-ups are drawn. */
export function drawPlanWithoutBackups(seed: number): HostsPlan {
  const draw = new Draw(seed, 60);
  const drawn = withUnequalTiming(drawWholePlan(seed), 1);
  const overlapDraw = new Draw(seed, 69);
  const overlaps = [drawOverlap(overlapDraw), drawOverlap(overlapDraw)];
  // With fewer than five hosts, two that are cut off leave the catalog without a majority.
  const needsFive = overlaps[0] === "group-replaced-in-partition" && overlapDraw.chance(600);
  const nodes = Math.max(needsFive ? 5 : 3, draw.pick([3, 3, 3, 4, 4, 4, 5, 6]));
  const whole = withShareOfDefaults({
    ...drawn,
    nodes,
    spares: 2,
    // Without either, a copy that was removed and does not know it deposes every leader.
    preVote: drawn.checkQuorum === 0 ? 1 : drawn.preVote,
    // Many copies move, each with a snapshot: the slowest transfers would be most of every run.
    snapshotChunkBytes: Math.max(64, drawn.snapshotChunkBytes),
    snapshotWindowBytes: Math.max(64, drawn.snapshotWindowBytes),
    snapshotBytesPerSecond: drawn.snapshotBytesPerSecond === 0 ? 0 : 10_000,
    diskBytes: 0,
  });
  const ids = Array.from({ length: nodes }, (_, offset) => offset + 1);
  const beginsCalm = draw.chance(700);
  // The operator might remove a host before it is chosen.
  const hosts = beginsCalm && draw.chance(300) ? draw.some(ids, 3) : undefined;
  const wishes: GroupSpec[] = [
    { name: "a", count: 0, copies: 3, hosts },
    { name: "b", count: draw.pick([0, 2, 3]), copies: 3 },
    ...(draw.chance(300) ? [{ name: "c", count: 0, copies: draw.pick([1, 2, 5]) }] : []),
  ];
  return {
    whole,
    rates: {
      ...drawFaultRates(whole),
      clients: draw.pick([2, 3]),
      faultGapMs: draw.pick([1, 1, 3]) * electionMsOf(whole),
    },
    wishes,
    knowsAllNames: draw.chance(300),
    beginsCalm,
    episodes: overlaps
      .slice(0, draw.between(1, 2))
      .map((overlap) => withOverlap(drawEpisode(draw), overlap, overlapDraw)),
  };
}

function drawOverlap(draw: Draw): OverlapName | undefined {
  return draw.chance(500) ? draw.pick([...overlapNames, "group-replaced-in-partition"]) : undefined;
}

/** Half of these episodes have no other faults, which tend to delay the operation until it is harmless. */
function withOverlap(episode: Episode, overlap: OverlapName | undefined, draw: Draw): Episode {
  if (overlap === undefined) return episode;
  const calm = draw.chance(500) && { hasFaults: false, trouble: undefined };
  return { ...episode, ...calm, timeouts: 16, overlap };
}

function drawEpisode(draw: Draw): Episode {
  return {
    idleTimeouts: draw.pick([0, 3, 3, 12, 40]),
    timeouts: draw.pick([4, 8, 16]),
    hasFaults: draw.chance(850),
    calledCount: draw.pick([0, 1, 1, 2]),
    trouble: draw.chance(750) ? draw.pick(troubleNames) : undefined,
    operations: draw.some(hostOperationNames, draw.pick([0, 1, 2, 3])),
    overlap: undefined,
  };
}
