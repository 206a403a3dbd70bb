import type { Figure } from "../figure.ts";
import { ReplicaGroup, withGroup } from "../replica-group.ts";
import type { LoadResult } from "../replica-protocol.ts";
import { lastMsOf } from "./lagging-follower.ts";

const tickMs = 100;
/** How long the writes of a single client are measured before the stream, in seconds. */
const quietSeconds = 2;

/** The maximum duration of a stream, in seconds. */
const streamSecondsMax = 120;

/** A follower that needs a snapshot, because the others compacted their logs while it was away. */
export function measureSnapshotGap(parent: string, bytes: number): Promise<Figure[]> {
  const start = (dir: string): Promise<ReplicaGroup> =>
    ReplicaGroup.start(3, dir, tickMs, {
      stateBytes: bytes,
      snapshots: {
        snapshotTailCount: 0,
        snapshotTailBytes: 0,
        // Otherwise entries would be kept for a follower that was lost only recently.
        snapshotKeepBytesMax: 0,
      },
    });
  return withGroup(parent, start, (group) => watchStream(group, bytes));
}

async function watchStream(group: ReplicaGroup, bytes: number): Promise<Figure[]> {
  const leader = await group.leader();
  const follower = group.ids.find((id) => id !== leader) ?? leader;
  await group.settled();
  await group.kill(follower);
  await loneWrites(group, leader, { writes: 200 });
  await group.ask(leader, { kind: "snapshot" }, "snapshot");
  const quiet = await loneWrites(group, leader, { seconds: quietSeconds });
  const { commitIndex: index } = await group.status(leader);
  await group.startReplica(follower);
  const reached = group.ask(follower, { kind: "reach", index }, "reached");
  const busy = await loneWrites(group, leader, { until: `snapshot-sent ${follower}` });
  const { atMs } = await reached;
  const startMs = await lastMsOf(group, leader, `peer-connected ${follower}`);
  const rate = { group: "catch-up", unit: "MB/s", better: "more" } as const;
  const latency = { group: "catch-up", unit: "ms", better: "less" } as const;
  const floor = { name: "just before", value: quiet.p99Ms };
  return [
    { name: "a snapshot at the default rate", value: bytes / (atMs - startMs) / 1000, ...rate },
    { name: "a lone write meanwhile, 99th percentile", value: busy.p99Ms, floor, ...latency },
  ];
}

/** One client that waits for each answer, for as long as `limits` allow. */
async function loneWrites(
  group: ReplicaGroup,
  id: number,
  limits: { writes?: number; seconds?: number; until?: string },
): Promise<LoadResult> {
  const { writes = Number.MAX_SAFE_INTEGER, seconds = streamSecondsMax, until } = limits;
  const load = { kind: "load", clients: 1, bytes: 16, writes, seconds } as const;
  const command = until === undefined ? load : { ...load, until };
  return (await group.ask(id, command, "load")).result;
}
