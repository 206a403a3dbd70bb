// What a cluster must achieve by itself once it is healed, without any call.
import { describeStatus, isJoint, membersOf, type NodeId } from "@quorate/core";
import { type CatalogState, type GroupRecord, type Host, hostOf, partsOf } from "@quorate/host";
import { isQuorum } from "../../../src/whole/checkers/group-shadow.ts";
import type { WholeStall } from "../../../src/whole/checks/liveness.ts";
import type { Cluster } from "./cluster.ts";
import type { Group } from "./group.ts";

/** What is not yet as it should be. */
export type Problem = readonly [stall: WholeStall, what: string];

/** For how many election timeouts a group must have sent nothing to count as idle. */
export const idleTimeouts = 3;

/** The newest catalog that any of `hosts` has. */
export function newestCatalog(hosts: readonly Host[]): CatalogState | undefined {
  const indexOf = (host: Host): number => partsOf(host).catalog.replica.status().appliedIndex;
  const [newest] = hosts.toSorted((a, b) => indexOf(b) - indexOf(a));
  return newest && partsOf(newest).catalog.state;
}

/** Whether `group` has a majority beside the trouble, in every configuration that a copy goes by. */
export function isAble({ troubles, computers }: Cluster, group: Group): boolean {
  const trouble = troubles.current;
  // A leader whose state machine hangs goes on leading.
  if (trouble?.name === "machine-hangs" && trouble.group === group.id) return false;
  if (trouble === undefined) return true;
  const newest = group.checker.confState;
  if (newest === undefined) return false;
  const isFit = (node: NodeId): boolean =>
    !troubles.isAfflicted(group.id, hostOf(node)) &&
    !(troubles.isDamaged(group.id, node) && trouble.node === node) &&
    computers.some(({ id, isGone }) => id === hostOf(node) && !isGone);
  const believed = group.copies.map((copy) => copy.status().confState);
  return [newest, ...believed].every((confState) => {
    return isQuorum(confState, new Set(membersOf(confState).filter(isFit)));
  });
}

/** A group has a leader that has committed in its term, followers that have caught up, and is idle. */
export function problemOfGroup(cluster: Cluster, record: GroupRecord): Problem | undefined {
  const group = cluster.group(record.id);
  const isFit = (node: NodeId): boolean => !cluster.troubles.isAfflicted(group.id, hostOf(node));
  const statuses = group.copies
    .map((copy) => copy.status())
    .filter(({ id, state }) => !cluster.troubles.isAway(hostOf(id)) && state === "running");
  const problem = (stall: WholeStall): Problem => {
    const states = statuses.map((status) => describeStatus(status));
    return [stall, [`group ${group.id}: ${JSON.stringify(record)}`, ...states].join("\n")];
  };
  const [leader] = statuses.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term);
  if (leader === undefined) return problem("no-leader");
  if (leader.last.term !== leader.term) return problem("write-not-applied");
  // A move waits for the host that is away.
  if (record.move !== undefined && cluster.troubles.current !== undefined) return undefined;
  if (isJoint(leader.confState)) return problem("change-not-finished");
  for (const node of membersOf(leader.confState).filter(isFit)) {
    const status = statuses.find(({ id }) => id === node);
    if (status?.leader !== leader.id || status.term !== leader.term) return problem("no-leader");
    if (status.appliedIndex !== leader.last.index) return problem("not-converged");
  }
  const isIdle = cluster.now() - group.sentMs >= idleTimeouts * cluster.electionMs;
  return isIdle ? undefined : problem("not-idle");
}
