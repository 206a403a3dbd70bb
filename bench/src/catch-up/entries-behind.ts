import { type Figure, short } from "../figure.ts";
import { measureDiskBandwidth, measureLoopbackBandwidth } from "../floors.ts";
import { extendLogs } from "../prepared-group.ts";
import { type EntryRun, logBytesOf } from "../prepared-log.ts";
import { ReplicaGroup, withGroup } from "../replica-group.ts";
import { Samples } from "../samples.ts";
import { measureCodec } from "./codec-floor.ts";
import { type CatchUp, catchUp, leaveBehind } from "./lagging-follower.ts";

/** How far a follower has fallen behind. */
export interface Gap {
  /** The number of missing entries, and the size of each command. */
  readonly count: number;
  readonly bytes: number;
  readonly rounds: number;
  /**
   * Whether the entries are written directly to the logs of the others, instead of being proposed one by one.
   */
  readonly prepared: boolean;
}

const tickMs = 100;
const mebi = 1 << 20;
/** The limits on data in flight to a follower, and on what a follower holds that is not in its log yet. */
const inflightBytesMax = 16 * mebi;
const waitingBytesMax = 64 * mebi + 4 * mebi;
/**
 * The effect of a smaller log cannot be distinguished from what a process allocates anyway when it starts.
 */
const gainLogBytesMin = 8 * mebi;
/** The maximum amount of data with which the floor of the processor is measured. */
const codecBytesMax = 64 * mebi;

/**
 * Three replicas in separate processes: one was away while `gap` was written, and comes back. Each round has
 * a new group, or the follower would also have to replay the entries of all earlier rounds.
 */
export async function measureGap(parent: string, gap: Gap): Promise<readonly Figure[]> {
  const measure = gap.prepared ? prepared : proposed;
  const results: Result[] = [];
  for (let round = 0; round < gap.rounds; round++) {
    results.push(await withGroup(parent, startKeepingLog, (group) => measure(group, gap)));
  }
  return await figuresOf(parent, gap, results);
}

/** Starts three replicas that take no snapshots. */
export function startKeepingLog(dir: string): Promise<ReplicaGroup> {
  return ReplicaGroup.start(3, dir, tickMs, { keepsLog: true });
}

/** What the figures of a gap are called. */
export function gapName({ count, bytes }: Pick<Gap, "count" | "bytes">): string {
  return `a follower ${short(count)} entries of ${bytes} B behind`;
}

/** A catch-up, and the size of the missing entries in the log. */
interface Result extends CatchUp {
  readonly logBytes: number;
}

/** The follower is away while clients write. */
async function proposed(group: ReplicaGroup, { count, bytes }: Gap): Promise<Result> {
  const { leader, follower, index } = await leaveBehind(group, count, bytes);
  const result = await catchUp(group, leader, follower, index);
  return { ...result, logBytes: logBytesOf({ term: 1, count, bytes }, index - count + 1) };
}

/** The logs of two replicas are extended while nothing is running, as if by the previous leader. */
async function prepared(group: ReplicaGroup, { count, bytes }: Gap): Promise<Result> {
  const [follower, ...others] = group.ids;
  if (follower === undefined) throw new Error("the group is empty");
  let stretch: EntryRun = { term: 1, count, bytes };
  const before = await extendLogs(group, (id, term) => {
    stretch = { term, count, bytes };
    return id === follower ? undefined : { stretches: [stretch], isCommitted: true };
  });
  await Promise.all(others.map((id) => group.startReplica(id)));
  const leader = await group.leader();
  const { commitIndex } = await group.status(leader);
  const result = await catchUp(group, leader, follower, commitIndex);
  return { ...result, logBytes: logBytesOf(stretch, before + 1) };
}

async function figuresOf(
  dir: string,
  gap: Gap,
  results: readonly Result[],
): Promise<readonly Figure[]> {
  const { count, bytes } = gap;
  const name = gapName(gap);
  if (!results.every(({ isSteady }) => isSteady)) console.error(`${name}: the leader changed`);
  const rates = new Samples(results.map((result) => result.logBytes / result.seconds / 1e6));
  const entryRates = new Samples(results.map((result) => count / result.seconds));
  const silences = new Samples(results.map((result) => result.silentSeconds * 1000));
  const codecCount = Math.min(count, codecBytesMax / bytes);
  return [
    {
      ...spread(rates),
      name,
      unit: "MB/s",
      floor: {
        name: "the slower of disk and loopback",
        value: (await measureBandwidth(dir)) / 1e6,
      },
      better: "more",
    },
    {
      ...spread(entryRates),
      name: "… in entries",
      unit: "entries/s",
      floor: {
        name: "written, verified and read by one thread",
        value: measureCodec(bytes, codecCount),
      },
      better: "more",
    },
    {
      ...spread(silences),
      name: "… of it, until the leader was heard of",
      unit: "ms",
      floor: { name: "until the next heartbeat, at most", value: tickMs },
      better: "less",
    },
    ...memoryFiguresOf(count, results),
  ];
}

function memoryFiguresOf(count: number, results: readonly Result[]): Figure[] {
  const onDisk = new Samples(results.map(({ logBytes }) => logBytes / count)).median;
  const gains = new Samples(results.map(({ gainBytes }) => gainBytes / count));
  const leaderRises = new Samples(results.map(({ leaderRiseBytes }) => leaderRiseBytes / mebi));
  const followerRises = new Samples(
    results.map(({ followerRiseBytes }) => followerRiseBytes / mebi),
  );
  const gain: Figure = {
    ...spread(gains),
    name: "… memory that the follower gains, for each entry",
    unit: "B/entry",
    floor: { name: "on the disk", value: onDisk },
    better: "less",
  };
  return [
    ...(onDisk * count < gainLogBytesMin ? [] : [gain]),
    {
      ...spread(leaderRises),
      name: "… the leader's memory, above what it needs at rest",
      unit: "MiB",
      floor: { name: "the limit: bytes on the way", value: inflightBytesMax / mebi },
      better: "less",
    },
    {
      ...spread(followerRises),
      name: "… the follower's, above what it needs in the end",
      unit: "MiB",
      floor: {
        name: "the limit: bytes for the disk and to apply",
        value: waitingBytesMax / mebi,
      },
      better: "less",
    },
  ];
}

/** The fields that figures from several rounds have in common. */
function spread(samples: Samples): Pick<Figure, "group" | "value" | "spread"> {
  return {
    group: "catch-up",
    value: samples.median,
    spread: [samples.min, samples.max],
  };
}

/** The bandwidth of the disk or of the loopback interface, whichever is lower, in bytes per second. */
async function measureBandwidth(dir: string): Promise<number> {
  return Math.min(
    await measureLoopbackBandwidth(128 * mebi),
    measureDiskBandwidth(dir, 256 * mebi),
  );
}
