// The parts of a plan in which the witness is small or far away, and the load is too much for it.
//
// The witness has 320 to 1,000 KiB of free space, links of 48 to 128 KiB/s, or both. A flood would fill that space
// within two seconds, and is at least twice as fast as the link. These runs have the default timeouts, and
// some have all the default options. A witness's disk may become full only while other files take space on it.
//
// A third of the episodes add the flood to the usual lags, changes and losses, and the others have one fault.
// If the witness was away or full when a machine is lost, or random faults have struck, the leader may have
// appended more than fits. The operator then gives the witness a larger disk.
import { flag, objectOf, oneOf, optional, type Shape, whole } from "@quorate/wire";
import { Draw } from "../../../src/engine/draw.ts";
import { defaultOptions } from "../../../src/whole/plan/defaults.ts";
import { calmWholePlan, type WholePlan } from "../../../src/whole/plan/plan.ts";

const kibi = 1024;
const mebi = 1024 * kibi;

/** The machine and the link of every witness of a run. */
export interface WitnessMeans {
  /**
   * The free space of its disk, besides what an empty log and the reserve need. 0 for no limit. The name is a key
   * of stored plans.
   */
  readonly roomBytes: number;
  /** The rate of each direction of its links. 0 for no limit. */
  readonly linkBytesPerSecond: number;
  readonly roundTripMs: number;
}

/** Large writes at a steady rate, as an import makes them. */
export interface FloodPlan {
  readonly bytesPerSecond: number;
  readonly commandBytes: number;
  /** How many bytes may wait for their answers. */
  readonly windowBytes: number;
  /** Whether the writes of each second are made at once. */
  readonly isBursty?: boolean | undefined;
}

/** One small write in each step of a flood, which no link and no disk finds too much. */
export const steadyWrites: FloodPlan = { bytesPerSecond: 200, commandBytes: 10, windowBytes: 2000 };

/** Whom a fault strikes. A `follower` has state. */
export const victims = ["follower", "leader", "witness"] as const;

/** What a fault does to its node, until the others have shown that they serve. */
export const harms = ["freezes", "is-cut", "disk-sticks", "is-killed", "loses-power"] as const;

/** What happens under the flood before the fault, and must leave the group able to bear it. */
export const preludes = [
  "transfer",
  "replace-follower",
  "replace-witness",
  "restart-witness",
  "fill-witness",
  // Other files fill the witness's disk, and are removed only after the fault.
  "keep-witness-full",
  // Only a group of five can spare a member and still bear a fault.
  "spare-member",
] as const;

/** One fault in the middle of a flood. */
export interface FaultPlan {
  readonly victim: (typeof victims)[number];
  readonly harm: (typeof harms)[number];
  /** For how long the flood has run before the prelude, or before the fault if there is none. */
  readonly afterMs: number;
  readonly prelude?: (typeof preludes)[number] | undefined;
  /** For how long the flood goes on after the fault, before it dwindles to one write at a time. */
  readonly floodsOnMs?: number | undefined;
  /** Whether the node comes back. Otherwise it is wiped and replaced. */
  readonly returns?: boolean | undefined;
}

/** How floods and their faults are written down. */
export function floodShapes(): { flood: Shape<FloodPlan>; fault: Shape<FaultPlan> } {
  return {
    flood: objectOf<FloodPlan>({
      bytesPerSecond: whole,
      commandBytes: whole,
      windowBytes: whole,
      isBursty: optional(flag),
    }),
    fault: objectOf<FaultPlan>({
      victim: oneOf(...victims),
      harm: oneOf(...harms),
      afterMs: whole,
      prelude: optional(oneOf(...preludes)),
      floodsOnMs: optional(whole),
      returns: optional(flag),
    }),
  };
}

/** Draws a small disk, a narrow link, or both. The files of the default options need a larger disk. */
export function drawMeans(draw: Draw, drawsOptions: boolean): WitnessMeans {
  const lacks = draw.pick(["room", "rate", "both", "both"]);
  const roomBytes = kibi * draw.pick(drawsOptions ? [320, 320, 500, 700] : [700, 1000]);
  const linkBytesPerSecond = kibi * draw.pick([48, 64, 128]);
  return {
    roomBytes: lacks === "rate" ? 0 : roomBytes,
    linkBytesPerSecond: lacks === "room" ? 0 : linkBytesPerSecond,
    roundTripMs: draw.pick([0, 20, 150]),
  };
}

/** Draws a flood that is several times too fast for the link, and would fill the disk within seconds. */
export function drawFlood(draw: Draw, { roomBytes, linkBytesPerSecond }: WitnessMeans): FloodPlan {
  const bytesPerSecond = Math.max(
    roomBytes * draw.pick([0.5, 1, 1]),
    linkBytesPerSecond * draw.pick([2, 4, 8]),
  );
  return {
    bytesPerSecond,
    commandBytes: Math.min(60_000, Math.floor(bytesPerSecond / draw.pick([12, 30, 60]))),
    windowBytes: bytesPerSecond * draw.pick([0.25, 1, 4]),
    isBursty: draw.chance(300),
  };
}

/** Draws a fault, and its moment. */
export function drawFault(draw: Draw, members: number): FaultPlan {
  const prelude = draw.pick(preludes.filter((name) => name !== "spare-member"));
  const isSpared = members === 4 && draw.chance(600);
  return {
    victim: draw.pick(["follower", "follower", "leader", ...victims]),
    harm: draw.pick(harms),
    afterMs: draw.between(0, draw.pick([2000, 6000])),
    prelude: isSpared ? "spare-member" : draw.pick([undefined, prelude]),
    floodsOnMs: draw.pick([0, 1000, 4000]),
    returns: draw.chance(300),
  };
}

/**
 * The world of a plan with floods. It has the default timeouts and fast disks, so that only the witness can
 * be the reason for a long wait. With `drawsOptions`, it has small files, and other limits.
 */
export function floodedWorldOf(seed: number, drawsOptions: boolean): WholePlan {
  const draw = new Draw(seed, 116);
  const plan = {
    ...calmWholePlan,
    ...defaultOptions(),
    deadConnectionMs: draw.pick([1000, 3000]),
    diskUsMax: draw.pick([500, 5000]),
  };
  if (!drawsOptions) return plan;
  return {
    ...plan,
    leaseReads: draw.pick([0, 0, 1]),
    earlyElections: draw.pick([0, 1, 1]),
    copiesOnWrite: draw.pick([0, 0, 0, 1]),
    segmentBytes: kibi * draw.pick([16, 64]),
    reserveBytes: kibi * draw.pick([4, 16]),
    logTailBytes: draw.pick([0, plan.logTailBytes]),
    messageBytesMax: draw.pick([16 * kibi, plan.messageBytesMax]),
    snapshotEveryCount: draw.pick([20, 200, plan.snapshotEveryCount]),
    snapshotTailCount: draw.pick([0, 10, plan.snapshotTailCount]),
    snapshotKeepBytesMax: draw.pick([plan.snapshotTailBytes, plan.snapshotKeepBytesMax]),
  };
}

/** The size of a witness's disk. It stores its reserve, and keeps twice as much out of its offers. */
export function diskBytesOf({ roomBytes }: WitnessMeans, world: WholePlan): number {
  if (roomBytes === 0) return Infinity;
  const { segmentBytes, reserveBytes } = world;
  return roomBytes + (segmentBytes === 0 ? 4 * mebi : 3 * reserveBytes + 2 * segmentBytes);
}
