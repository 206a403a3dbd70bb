// The service `hosts` runs three to six real hosts, which two more may join, under the faults of whole
// replicas. Each group is a few registers with checkers of its own, and clients call it from all hosts.
// During each episode, an operator creates and removes groups, reuses their names, and adds, drains and
// removes hosts. It also saves groups and restores them, while a crash, a cut or a removal hits a drawn step
// of the restore. Most groups get no calls meanwhile, so that faults hit idle groups. The checkers also demand
// these things:
//
// - A removed group acknowledges no new call, and its state machine has ended before a successor with the
//   same name gets one.
// - A backup has every write that was acknowledged before it began, and is the state after the committed
//   commands up to its index. Every copy of a restored group begins with that state, and the group's history
//   goes on linearizably from the saved one, whose sessions and keys its callers use again.
// - A restore that was not applied is never finished, and one whose call is gone ends by itself.
// - A call with `create: false` creates nothing, and denies no group that an earlier call has returned.
// - While a single fault outlasts the others, each group with a majority elects a leader and catches up
//   without being called, and then sends nothing.
// - A host disposes of each state machine once, after its last call and before its directory goes. It replaces a
//   copy that is damaged beyond repair by itself.
// - Afterwards, copies and leaders are spread evenly, and no directory is left over.
import { Draw } from "../../../src/engine/draw.ts";
import { scriptedSimulation } from "../scripted/script.ts";
import type { ScriptedSimulation } from "../../../src/whole/scripted/simulation.ts";
import type { RunReport, Writer } from "../../../src/whole/scripted/report.ts";
import { Cluster } from "./cluster.ts";
import { hostsCoverageKinds } from "./context.ts";
import { checkFindings, checkLogs, closeAll, demandRecovery, demandService } from "./demands.ts";
import { HostsNemesis } from "./nemesis.ts";
import { HostOperator } from "./operator.ts";
import { calmClusterPlan, drawHostsPlan, type HostsPlan, hostsPlanShape } from "./plan.ts";
import { Watchers } from "./watchers.ts";

/**
 * Runs a cluster of hosts through the episodes of `plan`. Throws what the checkers find. With `isWatched`, programs
 * follow live queries during each episode, and state machines take time to open and to close.
 */
export async function runHosts(
  plan: HostsPlan,
  writer?: Writer,
  isWatched = false,
): Promise<RunReport> {
  const draw = new Draw(plan.whole.seed, 65);
  writer?.(JSON.stringify(plan));
  const cluster = new Cluster(plan, writer);
  const { troubles } = cluster;
  const operator = new HostOperator(cluster);
  const nemesis = new HostsNemesis(cluster, operator);
  if (isWatched) {
    for (const { machines } of cluster.computers) machines.lifeCycleUs = draw.below(200_000);
  }
  let groups = plan.beginsCalm ? await demandRecovery(cluster) : [];
  for (const episode of plan.episodes) {
    if (groups.length > 0) await cluster.pass(episode.idleTimeouts * cluster.electionMs);
    cluster.tell(() => `episode ${JSON.stringify(episode)}`);
    const watchers = isWatched ? new Watchers(cluster) : undefined;
    await nemesis.run(episode);
    await checkLogs(cluster);
    checkFindings(cluster);
    cluster.heal();
    await watchers?.finish();
    if (troubles.current !== undefined) {
      troubles.renew();
      const able = await demandRecovery(cluster);
      cluster.count("idle-beside-trouble");
      const hosts = cluster.born.filter((id) => !troubles.isAway(id));
      // What the operator is still doing may remove a group or a host.
      for (const group of draw.some(able, operator.pending.size === 0 ? 1 : 0)) {
        const fit = hosts.filter((id) => !troubles.isAfflicted(group.id, id));
        await demandService(cluster, group, draw.some(fit, 2));
      }
      troubles.end();
      cluster.heal();
    }
    groups = await demandRecovery(cluster, operator);
  }
  const { born } = cluster;
  for (const group of groups) await demandService(cluster, group, draw.some(born, born.length));
  await checkLogs(cluster);
  await closeAll(cluster);
  for (const group of cluster.groups.values()) await group.checkHistory();
  return cluster.result;
}

/** The simulation of hosts, with their groups, clients and operator. */
export function hostsSimulation(): ScriptedSimulation {
  const calm = calmClusterPlan([{ name: "a", count: 0, copies: 3 }], { spares: 2 });
  return scriptedSimulation<HostsPlan>({
    service: "hosts",
    coverageKinds: hostsCoverageKinds,
    calmPlan: { ...calm, beginsCalm: true, episodes: [] },
    planShape: hostsPlanShape(),
    drawPlan: drawHostsPlan,
    run: runHosts,
  });
}
