import { assert, at, type NodeId } from "@quorate/core";
import { type GroupId, hostOf } from "@quorate/host";
import type { StateMachine } from "@quorate/runtime";
import { callOf } from "../../../src/whole/apps/app.ts";
import { intercepted } from "../../../src/whole/apps/intercepted-machine.ts";
import type { KvQuery } from "../../../src/whole/apps/kv-app.ts";
import { checkCalls } from "../../../src/whole/checkers/verdict.ts";
import { Cluster } from "../hosts/cluster.ts";
import {
  checkFindings,
  checkLogs,
  closeAll,
  demandRecovery,
  demandService,
} from "../hosts/demands.ts";
import { problemOfPlacement } from "../hosts/placement.ts";
import { calmClusterPlan } from "../hosts/plan.ts";
import { newestCatalog } from "../hosts/recovery.ts";
import { addressOf } from "../../../src/whole/plan/wish-text.ts";
import type { Life } from "../../../src/whole/ports/timeline.ts";
import type { RunReport, Writer } from "../../../src/whole/scripted/report.ts";
import { playEpisodes } from "../../../src/whole/state-machines/episodes.ts";
import { Injector } from "../../../src/whole/state-machines/injector.ts";
import { type MachinesPlan, wholePlanOf } from "../../../src/whole/state-machines/plan.ts";
import type { Testbed } from "../../../src/whole/state-machines/testbed.ts";

/** The group whose state machines get faults. The others give the hosts leaders to balance. */
const target: GroupId = 1;

/** What a host may report once a state machine has had a fault. */
const errorCodes: ReadonlySet<string> = new Set([
  "state_machine_failed",
  "snapshot_failed",
  "busy",
]);

/** A cluster in which the state machines of one group get faults. */
export class InjectedCluster extends Cluster {
  readonly injector: Injector = new Injector();

  override wrapped(
    machine: StateMachine<KvQuery, number>,
    group: GroupId,
    life: Life,
  ): StateMachine<KvQuery, number> {
    return group === target ? intercepted(machine, this.injector.interceptorOf(life)) : machine;
  }

  override mayFail(host: NodeId, code: string): boolean {
    return errorCodes.has(code) && this.injector.victims.has(host);
  }
}

/** Runs the episodes of `plan` on one of three groups on hosts. Throws what the checkers find. */
export async function runOnHosts(plan: MachinesPlan, writer?: Writer): Promise<RunReport> {
  const specs = [{ name: "a", count: 3, copies: plan.nodes }];
  const cluster = new InjectedCluster(calmClusterPlan(specs, wholePlanOf(plan)), writer);
  const groups = await demandRecovery(cluster);
  await playEpisodes(testbedOnHosts(cluster), cluster.injector, plan.episodes);
  checkFindings(cluster);
  for (const group of groups) await demandService(cluster, group, cluster.born);
  await checkLogs(cluster);
  await closeAll(cluster);
  for (const { app, log, callers } of groups) await checkCalls(app, log.commands, callers.records);
  return cluster.result;
}

/** The group of `cluster` whose state machines get faults. */
export function testbedOnHosts(cluster: Cluster): Testbed<KvQuery> {
  const group = cluster.group(target);
  /** For each joiner, the host whose copies it takes over. */
  const replaced = new Map<NodeId, NodeId>();
  return {
    world: cluster,
    pass: (ms) => cluster.pass(ms),
    tell: (text) => cluster.tell(() => text),
    replicaOn: (node) => group.copies.find(({ id }) => hostOf(id) === node),
    computerOf: hostOf,
    findingsOn: (node) => cluster.host(node).host?.explain() ?? [],
    callOf: (number) => callOf(group.app, group.plan.seed, number),
    calleeOn: (node) => group.host(node),
    isPlaced() {
      const catalog = newestCatalog(cluster.running);
      return catalog !== undefined && problemOfPlacement(cluster, catalog) === undefined;
    },
    call: (request, given) => group.call(request, given),
    async admit(id, asked) {
      const { host } = cluster.host(asked);
      assert(host !== undefined, "the operator asks a host that runs");
      const drained = replaced.getOrInsertComputed(id, () => at(cluster.born, replaced.size));
      await host.members.add({ id, address: addressOf(id) });
      await host.members.drain(drained);
    },
  };
}
