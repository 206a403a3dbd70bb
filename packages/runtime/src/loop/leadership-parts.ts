// This file creates the parts of `leadership/`, and connects them to the other parts.
import type { ReplicaStatus } from "../api/status.ts";
import type { DiskGuard } from "../disk/guard.ts";
import { FastFailover } from "../leadership/fast-failover.ts";
import { GracefulShutdown } from "../leadership/graceful-shutdown.ts";
import { LeaderMonitor } from "../leadership/leader-monitor.ts";
import { Leadership } from "../leadership/leadership.ts";
import type { Members } from "../members/members.ts";
import { memberOf } from "../members/table.ts";
import type { Observer } from "../observe/observer.ts";
import { leaderStride } from "../time/idle.ts";
import type { StateParts } from "./state-parts.ts";
import type { Wiring } from "./wiring.ts";

interface Neighbours {
  readonly leadership: Leadership;
  readonly state: StateParts;
  readonly failover: FastFailover;
  readonly members: Members;
  readonly observer: Observer;
  readonly diskGuard: DiskGuard;
  readonly pending: ReplicaStatus["pending"];
}

/** Creates the part that transfers leadership, or gives it up. */
export function newLeadership<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): Leadership {
  const { clock } = options;
  return new Leadership(options, {
    node: opened.node,
    clock,
    sharesLoop: options.liveness !== undefined,
    applyMonitor: parts.state.monitor,
    priorityOf: (id) => memberOf(parts.members.membership.table, id)?.priority ?? 0,
    isConnected: (id) => parts.observer.contacts.isConnected(id),
    isChangingMembers: () => parts.members.change !== undefined,
    wake: () => loop.wake(),
    resume: (work) => loop.resume(work),
  });
}

/** Creates the part that holds an election as soon as the leader is gone. */
export function newFastFailover<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): FastFailover {
  const { node } = opened;
  return new FastFailover(options, {
    node,
    clock: options.clock,
    random: options.random,
    isFrozen: () => parts.leadership.isFrozen || parts.diskGuard.isAtRest,
    wake: () => loop.wake(),
    resume: (work) => loop.resume(work),
  });
}

/** Creates the part that detects that the leader is gone. */
export function newLeaderMonitor<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): LeaderMonitor {
  const { node, network } = opened;
  return new LeaderMonitor(options, {
    node,
    network,
    leaderStride: options.instance === undefined ? 1 : leaderStride(options),
    isSilenceUsual: () =>
      options.instance !== undefined && node.confState.learners.includes(node.id),
    onGone: (leader) => parts.failover.onPeerGone(leader),
    resume: (work) => loop.resume(work),
  });
}

/**
 * Creates the part that, before the replica stops, lets another member take over the leadership and
 * lets pending calls finish.
 */
export function newGracefulShutdown<Query, Answer>({
  options,
  parts,
}: Wiring<Query, Answer, Neighbours>): GracefulShutdown {
  const pendingCount = (): number => {
    const { proposals, reads, calls } = parts.pending;
    return proposals + reads + calls;
  };
  return new GracefulShutdown({
    clock: options.clock,
    leadership: parts.leadership,
    pendingCount,
  });
}
