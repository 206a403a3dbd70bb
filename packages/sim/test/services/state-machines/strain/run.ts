import { checkKvHistory, kvApp, type KvQuery } from "../../../../src/whole/apps/kv-app.ts";
import { checkCalls } from "../../../../src/whole/checkers/verdict.ts";
import { checkDisks } from "../../../../src/whole/checks/power-loss.ts";
import { checkFindings, checkLogs, closeAll, demandRecovery } from "../../hosts/demands.ts";
import { calmClusterPlan } from "../../hosts/plan.ts";
import type { WholePlan } from "../../../../src/whole/plan/plan.ts";
import { usPerMs } from "../../../../src/whole/ports/timeline.ts";
import type { RunReport, Writer } from "../../../../src/whole/scripted/report.ts";
import { Injector } from "../../../../src/whole/state-machines/injector.ts";
import { InjectedCluster, testbedOnHosts } from "../on-hosts.ts";
import { testbedOnReplicas } from "../../../../src/whole/state-machines/on-replicas.ts";
import { type MachinesPlan, wholePlanOf } from "../../../../src/whole/state-machines/plan.ts";
import type { Testbed } from "../../../../src/whole/state-machines/testbed.ts";
import { summaryOf } from "../../../../src/whole/world/summary.ts";
import { WholeWorld } from "../../../../src/whole/world/world.ts";
import { LoadEpisodes } from "./episodes.ts";
import { unpadded } from "./load.ts";
import type { Strain } from "./plan.ts";

/** The free space of each disk. Only on a disk that reports plenty does a log leave its files sparse. */
const freeBytes = 100e9;

/** Takes a group through episodes in which a `Load` makes the calls. */
export type Play = (testbed: Testbed<KvQuery>, injector: Injector) => Promise<void>;

/** Runs registers through the loads of `plan`. Throws what the checkers find. */
export function runStrained(plan: MachinesPlan & Strain, writer?: Writer): Promise<RunReport> {
  const { nodes, leaseReads, loads, syncMs } = plan;
  const whole = { ...wholePlanOf({ ...plan, hasDefaults: true }), leaseReads: Number(leaseReads) };
  const play: Play = (testbed, injector) => new LoadEpisodes(testbed, injector, plan).play();
  if (!plan.onHosts) return loadReplicas(whole, play, writer);
  const hostCount = nodes + Number(loads.some(({ at }) => at === "outsider"));
  return loadHosts({ ...whole, nodes: hostCount }, nodes, play, writer, syncMs);
}

/** Runs `play` on replicas with a process each, and then checks their disks and the history. */
async function loadReplicas(whole: WholePlan, play: Play, writer: Writer): Promise<RunReport> {
  const injector = new Injector();
  const world = new WholeWorld(whole, kvApp, {
    writer,
    interceptorOf: (life) => injector.interceptorOf(life),
  });
  for (const computer of world.hosts) computer.setFull(true, freeBytes);
  await play(testbedOnReplicas(world), injector);
  await checkDisks(world);
  await checkHistoryOf(world);
  const { simulatedMs, ...summary } = summaryOf(world);
  return { ...summary, tickCount: Math.floor(simulatedMs / whole.tickMs) };
}

/**
 * Like `loadReplicas`, for one of three groups on hosts. Syncs take `syncMs` from the start. Otherwise a host
 * that has not written since then would pass for one with a faster disk, and be handed leaderships.
 */
export async function loadHosts(
  whole: WholePlan,
  copies: number,
  play: Play,
  writer: Writer,
  syncMs = 0,
): Promise<RunReport> {
  const specs = [{ name: "a", count: 3, copies }];
  const cluster = new InjectedCluster(calmClusterPlan(specs, whole), writer);
  for (const computer of cluster.computers) {
    computer.setFull(true, freeBytes);
    computer.syncUs = syncMs * usPerMs;
  }
  const groups = await demandRecovery(cluster);
  for (const node of cluster.born) cluster.injector.victims.add(node);
  await play(testbedOnHosts(cluster), cluster.injector);
  checkFindings(cluster);
  await checkLogs(cluster);
  await closeAll(cluster);
  for (const group of groups) await checkHistoryOf(group);
  return cluster.result;
}

async function checkHistoryOf({
  log,
  callers,
}: Pick<WholeWorld<KvQuery, number>, "log" | "callers">): Promise<void> {
  await checkCalls(kvApp, unpadded(log.commands), callers.records);
  checkKvHistory(callers.records);
}
