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
  /** NaN for a system that does not tell. */
  readonly framesPerSecond: number;
}

/** Watches each host for `seconds`, after as long a rest. */
export async function watchIdle(hosts: ReplicaGroup, seconds: number): Promise<Idle[]> {
  const framesOf = async (id: number): Promise<number> =>
    (await hosts.ask(id, { kind: "host-status" }, "host-status")).frames ?? Number.NaN;
  const watch = async (id: number): Promise<Idle> => {
    const pid = hosts.pidOf(id);
    const [framesBefore, startMs] = [await framesOf(id), Date.now()];
    // The question itself takes time.
    await delay(200);
    const before = processorSecondsOf(pid);
    await delay(seconds * 1000);
    const corePercent = (100 * (processorSecondsOf(pid) - before)) / seconds;
    const memoryBytes = residentBytesOf(pid);
    const framesPerSecond = (1000 * ((await framesOf(id)) - framesBefore)) / (Date.now() - startMs);
    return { corePercent, memoryBytes, framesPerSecond, diskBytes: 0 };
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

/** The writes a second of all groups, with `clients` for each in the process of its leader. */
export async function writeRate(
  hosts: ReplicaGroup,
  load: { readonly clients: number; readonly bytes: number; readonly seconds: number },
): Promise<number> {
  const command = { kind: "load", writes: Number.MAX_SAFE_INTEGER, ...load } as const;
  const loads = await Promise.all(hosts.ids.map((id) => hosts.ask(id, command, "load")));
  const writes = loads.reduce((sum, { result }) => sum + result.writes, 0);
  return writes / Math.max(...loads.map(({ result }) => result.seconds));
}

/** The space that everything in `dir` takes, in whole blocks. */
function bytesBelow(dir: string): number {
  const blocksOf = (name: string): number =>
    statSync(join(dir, name), { throwIfNoEntry: false })?.blocks ?? 0;
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" });
  return 512 * names.reduce((sum, name) => sum + blocksOf(name), 0);
}
