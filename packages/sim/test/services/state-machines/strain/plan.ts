import { figure, flag, listOf, objectOf, oneOf, optional, type Shape, whole } from "@quorate/wire";
import { Draw } from "../../../../src/engine/draw.ts";

/** Where the callers are. An `outsider` is a host without a copy of the group, or else a follower. */
const siteNames = ["leader", "follower", "all", "outsider"] as const;

/** What else happens during a load. */
const disturbanceNames = [
  "power-loss",
  "kill-leader",
  "restart-leader",
  "slow-election",
  "cuts",
  "resets",
  "pauses",
  "packet-loss",
  "slow-leader",
  "slow-follower",
] as const;

/** One thing that happens during a load. */
export type Disturbance = (typeof disturbanceNames)[number];

/** Everything that must have occurred in a range of strained runs. */
export const strainCoverageKinds: readonly string[] = ["outcome-busy", "unsynced-entries-lost"];

/** One load, from its beginning until the group has recovered. */
export interface LoadEpisode {
  /** The rate of the writes, as a multiple of the capacity. Their callers do not wait. */
  readonly factor: number;
  readonly at: (typeof siteNames)[number];
  readonly inSessions?: boolean | undefined;
  /** The size of one more command, with which the load begins. */
  readonly largeBytes?: number | undefined;
  /** These happen one after the other. */
  readonly disturbances?: readonly Disturbance[] | undefined;
  /** How long all syncs take in a `slow-election`. @default 2000 */
  readonly electionSyncMs?: number | undefined;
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

/** The bottleneck of a group, and its loads. A plan without loads is not strained. */
export interface Strain extends Speeds {
  readonly commandBytes: number;
  readonly loads: readonly LoadEpisode[];
}

/** No bottleneck, and no load. */
export const noStrain: Strain = {
  commandBytes: 16_384,
  linkBytesPerSecond: 0,
  diskBytesPerSecond: 0,
  roundTripMs: 0,
  syncMs: 0,
  applyCallMs: 0,
  applyCommandMs: 0,
  loads: [],
};

/** The fields that a strain adds to a plan. */
export const strainShape: Shape<Strain> = objectOf<Strain>({
  commandBytes: whole,
  linkBytesPerSecond: whole,
  diskBytesPerSecond: whole,
  roundTripMs: whole,
  syncMs: whole,
  applyCallMs: whole,
  applyCommandMs: whole,
  loads: listOf(
    objectOf<LoadEpisode>({
      factor: figure,
      at: oneOf(...siteNames),
      inSessions: optional(flag),
      largeBytes: optional(whole),
      disturbances: optional(listOf(oneOf(...disturbanceNames))),
      electionSyncMs: optional(whole),
    }),
  ),
});

/** Whether `seed` runs under strain. From 100 on, those that end in 2, 5 or 8 do. */
export function isStrained(seed: number): boolean {
  return seed > 100 && (seed % 10) % 3 === 2;
}

/** Draws the strain of a seed. Rates are low, since a run costs processor time for each command and byte. */
export function drawStrain(seed: number): Strain {
  const draw = new Draw(seed, 95);
  const strain = {
    ...noStrain,
    roundTripMs: draw.pick([0, 2, 20, 100, 300]),
    syncMs: draw.pick([0, 3, 20, 100]),
    ...drawBottleneck(draw),
  };
  return {
    ...strain,
    loads: Array.from({ length: draw.between(1, 2) }, () => drawLoad(draw, strain)),
  };
}

function drawBottleneck(draw: Draw): Partial<Strain> {
  const kind = draw.pick(["links", "links", "disks", "disks", "apply"]);
  if (kind === "links") {
    const linkBytesPerSecond = draw.pick([250_000, 250_000, 500_000, 500_000, 1e6]);
    return { linkBytesPerSecond, commandBytes: linkBytesPerSecond / draw.pick([10, 25, 50]) };
  }
  if (kind === "disks") {
    const diskBytesPerSecond = draw.pick([2e6, 2e6, 4e6]);
    return { diskBytesPerSecond, commandBytes: diskBytesPerSecond / draw.pick([10, 10, 25]) };
  }
  return {
    applyCommandMs: draw.pick([15, 60]),
    applyCallMs: draw.pick([0, 30, 100, 300]),
    commandBytes: draw.pick([10, 200]),
  };
}

function drawLoad(draw: Draw, strain: Strain): LoadEpisode {
  const bytesPerSecond = Math.max(strain.linkBytesPerSecond, strain.diskBytesPerSecond);
  const others = draw.some(disturbanceNames, draw.pick([0, 1, 2]));
  const drawn = draw.chance(600) ? [...others, "power-loss" as const] : others;
  return {
    factor: draw.pick([0.5, 1.3, 2, 2, 5, 5]),
    at: draw.pick(siteNames),
    inSessions: draw.chance(400) || undefined,
    largeBytes: (draw.chance(200) && bytesPerSecond) || undefined,
    disturbances: drawn,
    electionSyncMs: drawn.includes("slow-election") ? draw.pick([2000, 15_000]) : undefined,
  };
}

/** A generous size of the headers of a command, in a frame or in the log. */
const headerBytes = 64;

/** How many commands a second the bottleneck serves, if it pays its fixed cost once a second. */
export function servedRateOf(strain: Strain): number {
  const bytes = strain.commandBytes + headerBytes;
  return Math.min(
    rateOf(strain.linkBytesPerSecond) / bytes,
    (rateOf(strain.diskBytesPerSecond) / bytes) * (1 - strain.syncMs / 1000),
    (1000 - strain.applyCallMs) / strain.applyCommandMs,
  );
}

/** A rate of a plan as a number to calculate with. */
export function rateOf(bytesPerSecond: number): number {
  return bytesPerSecond === 0 ? Infinity : bytesPerSecond;
}
