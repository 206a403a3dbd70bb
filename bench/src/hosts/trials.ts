import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { processorSecondsOf } from "../processor-time.ts";
import type { ReplicaGroup } from "../replica-group.ts";
import { residentBytesOf } from "../process-memory.ts";
import { numbersTo, restingLeads } from "./hosts.ts";

/** What one host takes while nothing is asked of it. */
export interface Idle {
  readonly corePercent: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

/** Watches each host for `seconds`, after as long a rest. */
export async function watchIdle(hosts: ReplicaGroup, seconds: number): Promise<Idle[]> {
  const watch = async (id: number): Promise<Idle> => {
    const pid = hosts.pidOf(id);
    const before = processorSecondsOf(pid);
    await delay(seconds * 1000);
    const corePercent = (100 * (processorSecondsOf(pid) - before)) / seconds;
    const memoryBytes = residentBytesOf(pid);
    return { corePercent, memoryBytes, diskBytes: 0 };
  };
  await delay(seconds * 1000);
  const watched = await Promise.all(hosts.ids.map(watch));
  return watched.map((idle, i) => ({ ...idle, diskBytes: bytesBelow(hosts.directoryOf(i + 1)) }));
}

/** How long the groups cannot be used, in seconds. */
export interface Outage {
  /** From the kill of a host until another has written to every group that it led. */
  readonly killSeconds: number;
  /** From the start of its next process until that has read from every group. */
  readonly startSeconds: number;
}

/** Kills the host that leads the most groups, and starts it again. */
export async function killAndStart(hosts: ReplicaGroup, groups: number): Promise<Outage> {
  // A host that has just returned gets its leaderships back after two election timeouts.
  await delay(3000);
  const leads = await restingLeads(hosts, groups);
  const led = leads.reduce((most, next) => (next.length > most.length ? next : most));
  const victim = hosts.running[leads.indexOf(led)] ?? 1;
  const killedMs = Date.now();
  await hosts.kill(victim);
  const written = await hosts.ask(
    (victim % 3) + 1,
    { kind: "serve", groups: led, isWrite: true },
    "served",
  );
  const startedMs = Date.now();
  await hosts.startReplica(victim);
  const all = numbersTo(groups);
  const read = await hosts.ask(victim, { kind: "serve", groups: all, isWrite: false }, "served");
  return {
    killSeconds: (written.atMs - killedMs) / 1000,
    startSeconds: (read.atMs - startedMs) / 1000,
  };
}

/** The space that everything in `dir` takes, in whole blocks. */
function bytesBelow(dir: string): number {
  const blocksOf = (name: string): number =>
    statSync(join(dir, name), { throwIfNoEntry: false })?.blocks ?? 0;
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" });
  return 512 * names.reduce((sum, name) => sum + blocksOf(name), 0);
}
