import type { NodeId } from "@quorate/core";
import { type CatalogState, directoryOf, hostOf, partsOf } from "@quorate/host";
import { missBound } from "../../../src/engine/patience.ts";
import { Violation } from "../../../src/checking/checker.ts";
import { isQuorum } from "../../../src/whole/checkers/group-shadow.ts";
import { checkStatuses, isComplete } from "../../../src/whole/checks/explanations.ts";
import { WholeLivenessFailure } from "../../../src/whole/checks/liveness.ts";
import { holds, recoverLog } from "../../../src/whole/checks/power-loss.ts";
import { probeClient, probeNumberOf } from "../../../src/whole/world/probe-call.ts";
import type { Cluster } from "./cluster.ts";
import type { Group } from "./group.ts";
import type { HostOperator } from "./operator.ts";
import { problemOfDirectories, problemOfPlacement } from "./placement.ts";
import { idleTimeouts, isAble, newestCatalog, type Problem, problemOfGroup } from "./recovery.ts";

/**
 * How many election timeouts a healed cluster may take. Most need a few, but the pause between two attempts
 * to return a leadership grows to 256.
 */
const boundTimeouts = 400;

/** Waits until nothing has a problem. Throws `WholeLivenessFailure`. */
export async function demand(
  cluster: Cluster,
  problemOf: () => Promise<Problem | undefined> | Problem | undefined,
): Promise<void> {
  const [startMs, boundMs] = [cluster.now(), boundTimeouts * cluster.electionMs];
  for (;;) {
    const problem = await problemOf();
    if (problem === undefined) return;
    const ms = cluster.now() - startMs;
    if (ms >= boundMs) missBound(() => new WholeLivenessFailure(...problem), ms, boundMs);
    await cluster.pass(cluster.electionMs / 2);
  }
}

/**
 * Waits until every group that can has recovered and is idle, while nobody calls it. Without a trouble, the
 * operator must be done, too, and all be in its place. Returns those groups.
 */
export async function demandRecovery(cluster: Cluster, operator?: HostOperator): Promise<Group[]> {
  const { troubles, specs } = cluster;
  let able: Group[] = [];
  await demand(cluster, async () => {
    for (const group of cluster.groups.values()) group.look();
    const ids = cluster.born.filter((id) => !troubles.isAway(id));
    for (const id of ids) if (cluster.host(id).isLogInDoubt) cluster.host(id).restart();
    const hosts = cluster.running.filter(({ id }) => ids.includes(id));
    const catalog = newestCatalog(hosts);
    if (hosts.length < ids.length || catalog === undefined) {
      return ["not-started", `not all of ${ids.join(" ")} run`];
    }
    const records = [...catalog.groups.values()].filter(({ id, named }) => {
      return specs.has(named.name) && isAble(cluster, cluster.group(id));
    });
    able = records.map(({ id }) => cluster.group(id));
    const [problem] = records.flatMap((record) =>
      [problemOfGroup(cluster, record)].filter(Boolean),
    );
    if (troubles.current !== undefined) return problem;
    return problemOfNames(cluster, catalog, operator) ?? problem ?? problemOfAll(cluster, catalog);
  });
  cluster.tell(() => `recovered: ${able.map(({ id }) => `g${id}`).join(" ")}`);
  return able;
}

function problemOfNames(
  cluster: Cluster,
  { names, groups, restores }: CatalogState,
  operator: HostOperator | undefined,
): Problem | undefined {
  const asking = cluster.born.find((id) => cluster.host(id).program?.isAsking !== false);
  // A restore must end by itself, so nobody removes its name.
  const unwanted = [...names.values()].find(
    ({ name, first }) => !cluster.specs.has(name) && !restores.has(first),
  )?.name;
  // No new host runs a group that no program wants, so such a group would hold up the removal of a host.
  if (unwanted !== undefined && asking === undefined) operator?.removeUnwanted(unwanted);
  const [pending] = operator?.pending ?? [];
  if (pending !== undefined) return ["change-not-finished", pending];
  if (asking !== undefined) return ["call-not-settled", `host ${asking} asks for a group`];
  const [restoring] = restores.keys();
  if (restoring !== undefined) return ["not-removed", `the restore of group ${restoring}`];
  const missing = [...cluster.specs.keys()].find((name) => !names.has(name));
  if (missing !== undefined) return ["not-placed", `there is no group ${missing}`];
  for (const { id, name, log, inheritance } of cluster.groups.values()) {
    const isUnused = log.commands.length === (inheritance?.commands.length ?? 0);
    if (groups.has(id) || isUnused || operator?.removedNames.has(name)) continue;
    throw new Violation("I12", `group ${id} is gone with its commands, and nobody removed it`);
  }
  return unwanted === undefined ? undefined : ["not-removed", `the group ${unwanted}`];
}

async function problemOfAll(cluster: Cluster, catalog: CatalogState): Promise<Problem | undefined> {
  const statuses = cluster.running.map((host) => partsOf(host).catalog.replica.status());
  const lastIndex = Math.max(...statuses.map(({ last }) => last.index));
  const behind = statuses.find(({ appliedIndex }) => appliedIndex < lastIndex);
  if (behind !== undefined) return ["not-converged", `the catalog of host ${behind.id}`];
  const isIdle = cluster.now() - cluster.cardMs >= idleTimeouts * cluster.electionMs;
  return (
    problemOfPlacement(cluster, catalog) ??
    (await problemOfDirectories(cluster, catalog)) ??
    (isIdle ? undefined : ["not-idle", "copies go on telling one another about themselves"])
  );
}

/** A write to `group` succeeds at the first of `hosts`, and then a read at each, unless it is removed. */
export async function demandService(
  cluster: Cluster,
  group: Group,
  hosts: readonly NodeId[],
): Promise<void> {
  const probes = [hosts.slice(0, 1), hosts];
  for (const [step, nodes] of probes.entries()) {
    const number = probeNumberOf({ app: group.app, seed: group.plan.seed }, step === 0) ?? 0;
    const request = { client: probeClient, number, timeoutMs: 0, abortMs: 0 };
    let calls = nodes.map((node) => group.call({ ...request, node }));
    await demand(cluster, () => {
      calls = calls.filter(({ ending }) => !("index" in ending));
      const [call] = calls;
      if (call === undefined) return undefined;
      calls = calls.map((one) => {
        return one.ending.kind === "pending" ? one : group.call({ ...request, node: one.node });
      });
      const what = `group ${group.id} at host ${call.node}: ${JSON.stringify(call.ending)}`;
      return [step === 0 ? "write-not-applied" : "read-not-answered", what];
    });
  }
}

/**
 * I10: if all hosts lost power now, the log of each open copy would keep its promises, and nobody could be
 * elected without the last command that was applied.
 */
export async function checkLogs(cluster: Cluster): Promise<void> {
  for (const group of cluster.groups.values()) {
    const last = group.log.commands.at(-1);
    const lacking = new Set<NodeId>();
    for (const { id: nodeId, clusterId } of group.copies.map((copy) => copy.status())) {
      if (cluster.troubles.isDamaged(group.id, nodeId)) continue;
      const { directories } = cluster.host(hostOf(nodeId));
      const memory = directories.contentsOf(directoryOf(group.id, nodeId));
      const recovered = await recoverLog(memory, { clusterId, nodeId }, cluster.plan);
      const { hardState, entries, base } = recovered.storage;
      group.checker.frames.promises.check(nodeId, hardState, entries.at(-1)?.index ?? base.index);
      if (last !== undefined && !holds(recovered, last)) lacking.add(nodeId);
    }
    const { confState } = group.checker;
    if (last === undefined || confState === undefined || !isQuorum(confState, lacking)) continue;
    const what = `entry ${last.index} of group ${group.id} was applied`;
    throw new Violation("I10", `${what}, and [${[...lacking].join(" ")}] are not sure to hold it`);
  }
}

/** Hosts and copies explain themselves in whole sentences, and report nothing impossible. */
export function checkFindings({ groups, running }: Cluster): void {
  for (const { copies } of groups.values()) {
    checkStatuses(
      copies.map((copy) => copy.status()),
      false,
      true,
    );
  }
  for (const { code, message, remedy } of running.flatMap((host) => host.explain())) {
    if (isComplete(message) && isComplete(remedy)) continue;
    throw new Violation("contract", `a host reports ${code}: ${message} ${remedy}`);
  }
}

/** Closes all hosts, and waits until they have ended. */
export async function closeAll(cluster: Cluster): Promise<void> {
  for (const computer of cluster.computers) computer.close(() => {});
  await demand(cluster, () => {
    const left = cluster.computers.find(({ isUp }) => isUp);
    return left && ["not-stopped", `host ${left.id}`];
  });
}
