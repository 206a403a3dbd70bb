import { RaftError } from "@quorate/node";
import { StoreMember } from "@quorate/store";
import { type Served, served } from "./api/call.ts";
import type { EtcdNode } from "./api/node.ts";
import { type EtcdServerOptions, limitsOf } from "./api/options.ts";
import { Standing } from "./api/standing.ts";
import { openCallers } from "./auth/callers.ts";
import { authService } from "./auth/service.ts";
import { Calls } from "./calls/calls.ts";
import { methodsOf } from "./calls/methods.ts";
import { electionService } from "./concurrency/election.ts";
import { lockService } from "./concurrency/lock.ts";
import { openDoor } from "./door/door.ts";
import { healthService } from "./grpc/health.ts";
import { kvService } from "./kv/service.ts";
import { leaseService } from "./lease/service.ts";
import { Election } from "./proto/election_pb.ts";
import { Health } from "./proto/health_pb.ts";
import { Lock } from "./proto/lock_pb.ts";
import { Auth, KV, Lease, Watch } from "./proto/rpc_pb.ts";
import { watchService } from "./watch/service.ts";

/** A server of etcd's API. */
export interface EtcdServer {
  /** Where it serves, in the order of `listen`, with the ports that the system has picked. */
  readonly urls: readonly string[];
  /** The same for `listenMetrics`. */
  readonly metricsUrls: readonly string[];
  /** Stops listening, lets calls finish, and ends streams. The store stays open. Safe to call again. */
  close(): Promise<void>;
}

/** Serves etcd's API over the store of a member. Rejects with `invalid_options`, or if it cannot listen. */
export async function createEtcdServer(options: EtcdServerOptions): Promise<EtcdServer> {
  const { raw: store, replica } = options.store;
  if (!(store instanceof StoreMember)) {
    throw new RaftError("invalid_options", "store must be what openStore has returned");
  }
  const limits = limitsOf(options.limits);
  const callers = await openCallers({ store, options: (call) => node.options(call) }, options.auth);
  const standing = new Standing(replica);
  /** All that has to be stopped with the server. */
  const parts: { close(): void | Promise<void> }[] = [standing];
  const node: EtcdNode = {
    store,
    replica,
    standing,
    limits,
    header: (revision = store.revision) => ({
      $typeName: "etcdserverpb.ResponseHeader",
      clusterId: 1n,
      memberId: BigInt(replica.id),
      revision: BigInt(revision),
      raftTerm: BigInt(standing.term),
    }),
    callerOf: (call) => callers.of(call),
    enter(call) {
      const caller = node.callerOf(call);
      return caller instanceof Promise ? caller.then((known) => store.as(known)) : store.as(caller);
    },
    options: ({ timeoutMs = Infinity }) => ({
      timeoutMs: Math.min(timeoutMs, limits.callTimeoutMs),
    }),
    admit: () => {},
  };
  const services: readonly Served[] = [
    served(KV, kvService(node)),
    served(Watch, watchService(node)),
    served(Lease, leaseService(node)),
    served(Lock, lockService(node)),
    served(Election, electionService(node)),
    served(Auth, authService(node, callers)),
    served(Health, healthService),
  ];
  const { onError = () => {} } = options;
  const calls = new Calls({ methods: methodsOf(services), standing, limits, onError });
  let closing: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    for (const part of parts.toReversed()) await part.close();
  };
  try {
    const door = await openDoor(calls, options);
    parts.push(door);
    return { urls: door.urls, metricsUrls: door.metricsUrls, close: () => (closing ??= close()) };
  } catch (error) {
    await close();
    throw error;
  }
}
