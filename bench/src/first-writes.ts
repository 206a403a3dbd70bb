import { setTimeout as delay } from "node:timers/promises";
import type { ReplicaGroup } from "./replica-group.ts";
import type { LoadResult } from "./replica-protocol.ts";

const writes = 100;
const bytes = 16;
/** Time for the processes to finish their start, such as preparing files, which is not a cost of writes. */
const startMs = 1000;

/** What the figures of `firstWrites` are called. */
export function firstWritesName(voters: number): string {
  return `first ${writes} lone writes, ${bytes} B, ${voters} voters`;
}

/**
 * The first writes of `group`, which must be new, by a single client. Hardly any code is compiled yet, as in
 * an application that seldom writes.
 */
export async function firstWrites(group: ReplicaGroup): Promise<LoadResult> {
  await delay(startMs);
  const command = { kind: "load", clients: 1, bytes, writes, seconds: 60 } as const;
  return (await group.ask(await group.leader(), command, "load")).result;
}
