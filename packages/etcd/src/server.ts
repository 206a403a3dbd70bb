// docs/internals/etcd.md lists where Quorate differs from etcd. conformance/src/etcd-compare/known.ts has the
// reasons for the differences that a comparison meets, and these are the reasons for the others:
//
// - A write that may have been applied is not "unavailable", since the client for Node.js would retry it.
// - Leases keep their time, since members share renewals and checkpoints.
// - A candidate whose key is gone does not win, since there could be two leaders. A cancelled `Lock` or
//   `Campaign` may keep its key, since a retry of the call may already hold the lock.
// - Simple tokens are signed, so that a login needs no entry in the log. A new password should end old
//   logins. Logins that wait are limited, since checking passwords must not delay heartbeats.
// - Origins and host names are checked, since a website could otherwise write to the member.
// - There is no WebSocket, since streams work over plain HTTP. The missing metrics describe etcd's
//   internals.
// - A new voter counts only once it has caught up, so one that never starts cannot cost the quorum.
// - Nodes announce their own address, which may change, so a peer's certificate need not name it. Neither
//   certificate of `--auto-tls` and `--peer-auto-tls` authenticates anybody.
// - A member that is not ready accepts connections, so that it can say what is wrong.
// - Concurrent snapshots and hashes are limited, since each keeps an old state in memory.
// - There is no database file for `Hash`, `dbSize` and the quota, and none that etcd could open after
//   `Downgrade`. Nothing raises `CORRUPT`, since a member whose data has diverged stops by itself.
import { RaftError } from "@quorate/core";
import { guardedListener, NodeClock } from "@quorate/node";
import { StoreMember } from "@quorate/store";
import { CachedStatus } from "./api/cached-status.ts";
import { type Served, served } from "./api/call.ts";
import type { EtcdNode } from "./api/node.ts";
import { type EtcdMemberOptions, type EtcdServerOptions, limitsOf } from "./api/options.ts";
import { type Callers, openCallers } from "./auth/callers.ts";
import { authService } from "./auth/service.ts";
import { backupHandlers } from "./backup/service.ts";
import { Calls } from "./calls/calls.ts";
import { methodsOf } from "./calls/methods.ts";
import { MemberList } from "./cluster/member-list.ts";
import { MemberPublisher } from "./cluster/publisher.ts";
import { clusterService } from "./cluster/service.ts";
import { electionService } from "./concurrency/election.ts";
import { lockService } from "./concurrency/lock.ts";
import { withUnknownRefusals } from "./concurrency/refusals.ts";
import { Gateway } from "./gateway/gateway.ts";
import { metricsOf } from "./gateway/metrics.ts";
import { healthService } from "./grpc/health.ts";
import { kvService } from "./kv/service.ts";
import { leaseService } from "./lease/service.ts";
import { Listeners } from "./listeners/listeners.ts";
import { Compactor } from "./maintenance/compactor.ts";
import { Quota } from "./maintenance/quota.ts";
import { maintenanceService } from "./maintenance/service.ts";
import { Election } from "./proto/election_pb.ts";
import { Health } from "./proto/health_pb.ts";
import { Lock } from "./proto/lock_pb.ts";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "./proto/rpc_pb.ts";
import { watchService } from "./watch/service.ts";

/** A server of etcd's API. */
export interface EtcdServer {
  /**
   * The URLs at which the server listens, in the order of `listen`, with the ports that the system
   * has picked.
   */
  readonly urls: readonly string[];
  /**
   * The URLs at which the server serves metrics, in the order of `listenMetrics`, with the ports
   * that the system has picked.
   */
  readonly metricsUrls: readonly string[];
  /**
   * Resolves with true once the group knows this member and its URLs, and with false if the server
   * is closed before that.
   */
  readonly ready: Promise<boolean>;
  /** Stops listening, lets calls finish, and ends streams. The store stays open. Safe to call again. */
  close(): Promise<void>;
}

/**
 * Serves etcd's API over the store of a member. Rejects with `invalid_options`, or if it cannot listen.
 * Beyond the loopback interface, it needs `https` URLs with `tls.ca`, or `insecure`.
 *
 * @example
 * ```ts
 * import { openStore } from "quorate";
 * import { createEtcdServer } from "quorate/etcd";
 *
 * const store = await openStore({ dataDir: "data" });
 * const etcd = await createEtcdServer({ store, listen: "127.0.0.1:2379" });
 * await store.put("greeting", "hello"); // etcdctl get greeting
 * ```
 */
export async function createEtcdServer(options: EtcdServerOptions): Promise<EtcdServer> {
  const { raw: store, replica } = options.store;
  if (!(store instanceof StoreMember)) {
    throw new RaftError("invalid_options", "store must be what openStore has returned");
  }
  const limits = limitsOf(options.limits);
  const callers = await openCallers({ store, options: (call) => node.options(call) }, options.auth);
  const { member = {}, retention } = options;
  const onError = guardedListener(options.onError);
  const clock = new NodeClock();
  const memberList = new MemberList(store, replica, member.founders);
  const quota = new Quota(store, memberList, clock, options.quotaBytes);
  const cachedStatus = new CachedStatus(replica);
  const publisher = new MemberPublisher({ store, replica, cachedStatus }, memberList);
  /** All that has to be stopped with the server. */
  const parts: { close(): void | Promise<void> }[] = [cachedStatus, quota, publisher];
  const node: EtcdNode = {
    store,
    replica,
    cachedStatus,
    limits,
    header: (revision = store.revision) => ({
      $typeName: "etcdserverpb.ResponseHeader",
      clusterId: memberList.clusterId,
      memberId: memberList.ownId,
      revision: BigInt(revision),
      raftTerm: BigInt(cachedStatus.term),
    }),
    callerOf: (call) => callers.of(call),
    enter(call) {
      const caller = node.callerOf(call);
      return caller instanceof Promise ? caller.then((known) => store.as(known)) : store.as(caller);
    },
    options: ({ timeoutMs = Infinity }) => ({
      timeoutMs: Math.min(timeoutMs, limits.callTimeoutMs),
    }),
    admit: (bytes) => quota.admit(bytes),
  };
  const methods = methodsOf(servicesOf(node, { callers, memberList, quota, member }));
  const calls = new Calls({ methods, cachedStatus, limits, onError });
  let closing: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    for (const part of parts.toReversed()) await part.close();
  };
  try {
    const isLeader = (): boolean => cachedStatus.leader === replica.id;
    if (retention !== undefined) parts.push(new Compactor({ store, clock, isLeader }, retention));
    const metrics = async (): Promise<string> =>
      metricsOf(node, quota.bytesMax) + ((await options.metrics?.()) ?? "");
    const listeners = new Listeners(calls, new Gateway(node, calls, { ...options, metrics }));
    parts.push(listeners);
    await listeners.open(options);
    const { urls, metricsUrls } = listeners;
    return {
      urls,
      metricsUrls,
      ready: publisher.publish(member, urls),
      close: () => (closing ??= close()),
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** What some services need besides the node. */
interface ServiceParts {
  readonly callers: Callers;
  readonly memberList: MemberList;
  readonly quota: Quota;
  readonly member: EtcdMemberOptions;
}

function servicesOf(
  node: EtcdNode,
  { callers, memberList, quota, member }: ServiceParts,
): Served[] {
  return [
    served(KV, kvService(node)),
    served(Watch, watchService(node)),
    served(Lease, leaseService(node)),
    withUnknownRefusals(served(Lock, lockService(node))),
    withUnknownRefusals(served(Election, electionService(node))),
    served(Auth, authService(node, callers)),
    served(Cluster, clusterService(node, memberList, member)),
    served(Maintenance, {
      ...maintenanceService(node, memberList, quota),
      ...backupHandlers(node),
    }),
    served(Health, healthService),
  ];
}
