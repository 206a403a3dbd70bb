import type { ReplicaGroup } from "../replica-group.ts";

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
 * Starts the follower, and resolves with the seconds until it has applied everything up to `index`. The
 * time is measured from the leader's connection to it: before that, the process starts, and there is a pause
 * between attempts to connect. The time includes any part of its own log that the follower replays.
 */
export async function catchUp(
  group: ReplicaGroup,
  { leader, follower, index }: Lag,
): Promise<number> {
  await group.startReplica(follower);
  const { atMs } = await group.ask(follower, { kind: "reach", index }, "reached");
  return (atMs - (await lastMsOf(group, leader, `peer-connected ${follower}`))) / 1000;
}

/** When `event` last happened to replica `id`, in milliseconds since 1970. */
export async function lastMsOf(group: ReplicaGroup, id: number, event: string): Promise<number> {
  const { timesMs } = await group.ask(id, { kind: "events" }, "events");
  const atMs = timesMs[event]?.at(-1);
  if (atMs === undefined) throw new Error(`replica ${id} saw no "${event}"`);
  return atMs;
}
