import { forgetPeak, peakBytesOf, residentBytesOf } from "../process-memory.ts";
import type { ReplicaGroup } from "../replica-group.ts";

/** How a follower that was away has caught up. */
export interface CatchUp {
  /** The time from the leader's connection to the follower until the follower has applied the given index. */
  readonly seconds: number;
  /** How much of this time passed before the follower heard from the leader. */
  readonly silentSeconds: number;
  /** How far each process's memory rose above its memory after a garbage collection, before and after. */
  readonly leaderRiseBytes: number;
  readonly followerRiseBytes: number;
  /** How much more memory the follower uses at the end than at the start, both after a garbage collection. */
  readonly gainBytes: number;
  /** Whether the leader is still the same. */
  readonly isSteady: boolean;
}

/** A follower that does not run, and the index up to which its leader has committed. */
export interface Lag {
  readonly leader: number;
  readonly follower: number;
  readonly index: number;
}

/** How many entries the follower has before it is killed. */
const sharedCount = 100;

/** Kills a follower of the new `group`, and has the leader commit `count` commands of `bytes` without it. */
export async function leaveBehind(group: ReplicaGroup, count: number, bytes: number): Promise<Lag> {
  const leader = await group.leader();
  const follower = group.ids.find((id) => id !== leader) ?? leader;
  const load = { kind: "load", clients: 256, bytes, seconds: 600 } as const;
  await group.ask(leader, { ...load, writes: sharedCount }, "load");
  await group.settled();
  await group.kill(follower);
  await group.ask(leader, { ...load, writes: count }, "load");
  return { leader, follower, index: (await group.status(leader)).commitIndex };
}

/**
 * Starts `follower`, which must not be running, and waits until it has applied everything up to `index`. The
 * time is measured from the leader's connection to it: before that, the process starts, and there is a pause
 * between attempts to connect. The time includes any part of its own log that the follower replays.
 */
export async function catchUp(
  group: ReplicaGroup,
  leader: number,
  follower: number,
  index: number,
): Promise<CatchUp> {
  await group.ask(leader, { kind: "collect-garbage" }, "collected");
  const leaderPid = group.pidOf(leader);
  forgetPeak(leaderPid);
  const leaderBytes = peakBytesOf(leaderPid);
  await group.startReplica(follower);
  const startBytes = residentBytesOf(group.pidOf(follower));
  const { atMs } = await group.ask(follower, { kind: "reach", index }, "reached");
  const leaderRiseBytes = peakBytesOf(leaderPid) - leaderBytes;
  const startMs = await lastMsOf(group, leader, `peer-connected ${follower}`);
  const heardMs = await heardMsOf(group, follower);
  await group.ask(follower, { kind: "collect-garbage" }, "collected");
  const followerBytes = residentBytesOf(group.pidOf(follower));
  const followerRiseBytes = peakBytesOf(group.pidOf(follower)) - followerBytes;
  return {
    seconds: (atMs - startMs) / 1000,
    silentSeconds: (heardMs - startMs) / 1000,
    // The kernel updates its counts in batches per thread, so a peak may seem lower than the value before it.
    leaderRiseBytes: Math.max(0, leaderRiseBytes),
    followerRiseBytes: Math.max(0, followerRiseBytes),
    gainBytes: followerBytes - startBytes,
    isSteady: (await group.status(leader)).role === "leader",
  };
}

/** When `event` last happened to replica `id`, in milliseconds since 1970. */
export async function lastMsOf(group: ReplicaGroup, id: number, event: string): Promise<number> {
  return (await timesMsOf(group, id, event)).at(-1) ?? Number.NaN;
}

/** When replica `id` first heard from a leader since its last start, in milliseconds since 1970. */
export async function heardMsOf(group: ReplicaGroup, id: number): Promise<number> {
  return (await timesMsOf(group, id, "leader-changed"))[0] ?? Number.NaN;
}

async function timesMsOf(
  group: ReplicaGroup,
  id: number,
  event: string,
): Promise<readonly number[]> {
  const { timesMs } = await group.ask(id, { kind: "events" }, "events");
  const times = timesMs[event];
  if (times === undefined) throw new Error(`replica ${id} saw no "${event}"`);
  return times;
}
