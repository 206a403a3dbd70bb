import { mkdtempDisposableSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "quorate/testing";
import { measured } from "../measured.ts";
import { channelTo } from "../replica-channel.ts";
import { type Launch, ReplicaGroup } from "../replica-group.ts";
import type { HostConfig } from "./host-process.ts";

const program = new URL("host-process.ts", import.meta.url);

/** How often to look whether leaders have come to rest, and how often at most. */
const lookMs = 1000;
const lookCountMax = 240;

function launcherOf(groups: number): Launch {
  return (processes, id, cluster, dataDir) => {
    const config: HostConfig = { id, cluster, dataDir, groups };
    return channelTo(processes.fork([...process.execArgv, ...measured(program)]), config);
  };
}

/** Calls `work` with three hosts whose groups have all taken a write. They and their files are gone after. */
export async function withHosts<T>(
  groups: number,
  parent: string,
  work: (hosts: ReplicaGroup) => Promise<T>,
): Promise<T> {
  using dir = mkdtempDisposableSync(join(parent, "hosts-"));
  const ports = await freePorts(3);
  const cluster = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const hosts = new ReplicaGroup(launcherOf(groups), cluster, dir.path);
  try {
    await Promise.all(hosts.ids.map((id) => hosts.startReplica(id)));
    await hosts.ask(1, { kind: "serve", groups: numbersTo(groups), isWrite: true }, "served");
    await restingLeads(hosts, groups);
    return await work(hosts);
  } finally {
    await hosts.close();
  }
}

/** The numbers of all of `count` groups. */
export function numbersTo(count: number): number[] {
  return Array.from({ length: count }, (_, offset) => offset + 1);
}

/** The groups that each running host leads, once all have a leader and none changes it any more. */
export async function restingLeads(
  hosts: ReplicaGroup,
  groups: number,
): Promise<(readonly number[])[]> {
  let before = "";
  for (let look = 0; look < lookCountMax; look++) {
    const asked = hosts.running.map((id) => hosts.ask(id, { kind: "host-status" }, "host-status"));
    const leads = (await Promise.all(asked)).map(({ led }) => led);
    const counts = leads.map(({ length }) => length);
    if (leads.flat().length === groups && String(counts) === before) return leads;
    before = String(counts);
    await delay(lookMs);
  }
  throw new Error(`the leaders of ${groups} groups did not come to rest: ${before}`);
}
