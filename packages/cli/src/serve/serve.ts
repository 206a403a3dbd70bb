import { type Address, type DiscoverOptions, formatAddress } from "@quorate/node";
import type { Logger } from "pino";
import { CommandError } from "../shell/exit-status.ts";
import { etcdConnectionLimit } from "./connection-limit.ts";
import { InstanceNode } from "./instance.ts";
import { type DesiredMembership, seekMembership } from "./membership-job.ts";
import { type NodePlan, operateNode } from "./node.ts";
import {
  peerAddressOf,
  placeOf,
  type PlaceSettings,
  timingOf,
  type TimingSettings,
} from "./node-options.ts";
import { warnOfOwnName } from "./own-name.ts";
import type { ServingPlan } from "./parts.ts";
import { becomeNode, type ProcessOptions } from "./process.ts";
import {
  httpSecurityOf,
  joinCredentialsOf,
  peerProtectionOf,
  peerTlsOf,
  refuseClientExposure,
  type SecuritySettings,
  warnOfEavesdroppers,
} from "./security.ts";

/** Options for one node of the key-value store. */
interface NodeOptions extends SecuritySettings, TimingSettings, Omit<ProcessOptions, "id"> {
  readonly dataDir: string;
  readonly http: Address;
  /** Whether to serve the dashboard there. By default, it is served. */
  readonly dashboard?: boolean;
  /** Where to serve etcd's API, if at all; whether the node can do without; and the quota of that API. */
  readonly etcd?: Address;
  readonly etcdOptional?: boolean;
  readonly etcdQuotaBytes?: number;
  readonly clusterId: string;
  /** When to take snapshots, and how many entries to keep after one. */
  readonly snapshotEveryCount: number;
  readonly snapshotEveryBytes: number;
  readonly snapshotTailCount: number;
  /** The length of a file of the log, and how much disk space to reserve. By default, both grow with use. */
  readonly segmentBytes?: number;
  readonly reserveBytes?: number;
  /** How much memory the keys and the log may take. By default, most of what the process may use. */
  readonly memoryBytes?: number;
  readonly digestEveryCount: number;
  /** The newest format that this node agrees to. By default, the newest that it understands. */
  readonly formatMax?: number;
  /** How much history the group keeps once this node leads. By default, as much as before. */
  readonly historyCount?: number;
  readonly historyBytes?: number;
}

/** The options for a node of the key-value store that is a fixed member. */
export interface ServeOptions extends NodeOptions, PlaceSettings {
  readonly learner: boolean;
  readonly priority?: number;
}

/** Runs the fixed member that `options` describe: see `operateNode`. */
export async function serve(options: ServeOptions): Promise<number> {
  const self = becomeNode(options, [process.stdout]);
  const { log } = self;
  if (options.learner && options.join === undefined) {
    throw new CommandError("--learner needs --join");
  }
  const peers = peerAddressOf(options);
  const serving = servingOf(options, log);
  const protection = peerProtectionOf(options, peers, log);
  const credentials = Array.isArray(options.join) ? joinCredentialsOf(options) : {};
  const plan: NodePlan = {
    ...serving,
    replica: { ...replicaOf(options), ...placeOf(options), ...protection },
    membership(replica, signal) {
      void warnOfOwnName({ clients: options.http.host, nodes: peers.host }, log);
      return seekMembership(replica, { ...roleOf(options), credentials }, log, signal);
    },
  };
  return operateNode(plan, self);
}

/**
 * Runs an instance of a group that forms itself: see `InstanceNode`. Unless the user `hasClusterId` set, the
 * group is also known by the names that discovery looks up.
 */
export async function serveInstance(
  options: NodeOptions,
  forming: DiscoverOptions,
  hasClusterId: boolean,
): Promise<number> {
  const node = new InstanceNode();
  const self = becomeNode({ ...options, id: () => node.id }, [process.stdout]);
  const serving = servingOf(options, self.log);
  const { clusterId, ...replica } = replicaOf(options);
  // An instance protects its port for peers by itself, or refuses to start.
  const tls = peerTlsOf(options, self.log);
  const instance = { ...replica, tls, ...(hasClusterId && { clusterId }), ...forming };
  void warnOfOwnName({ clients: options.http.host }, self.log);
  return node.operate({ ...serving, instance }, self);
}

function servingOf(options: NodeOptions, log: Logger): ServingPlan {
  const { http: address, etcd, dashboard, formatMax, historyCount, historyBytes } = options;
  refuseClientExposure(options, { http: address, etcd });
  warnOfEavesdroppers(options, address, log);
  const http = { ...httpSecurityOf(options, log), address, dashboard };
  return {
    store: { formatMax, history: { countMax: historyCount, bytesMax: historyBytes } },
    http,
    etcd: etcd && {
      listen: `${http.tls === undefined ? "http" : "https"}://${formatAddress(etcd)}`,
      tls: http.tls && { ...http.tls, commonNameIsUser: http.tls.ca !== undefined },
      insecure: options.insecure,
      limits: {
        electionMs: Math.min(options.tickMs * options.electionTimeoutTicks, 3_600_000),
        connectionCountMax: etcdConnectionLimit(http.connectionCountMax),
      },
      quotaBytes: options.etcdQuotaBytes,
      urlsByFlag: { "--etcd": [formatAddress(etcd)] },
      isOptional: options.etcdOptional === true,
    },
  };
}

function replicaOf(options: NodeOptions): Omit<NodePlan["replica"], "id" | "cluster"> {
  return {
    dataDir: options.dataDir,
    clusterId: options.clusterId,
    digestEveryCount: options.digestEveryCount,
    memoryBytesMax: options.memoryBytes,
    ...timingOf(options),
    snapshotEveryCount: options.snapshotEveryCount,
    snapshotEveryBytes: options.snapshotEveryBytes,
    snapshotTailCount: options.snapshotTailCount,
    ...(options.segmentBytes === undefined ? {} : { segmentBytes: options.segmentBytes }),
    ...(options.reserveBytes === undefined ? {} : { reserveBytes: options.reserveBytes }),
  };
}

/** The role that a node is to have in its group, and whom to ask for it. */
function roleOf(options: ServeOptions): Omit<DesiredMembership, "credentials"> {
  const { id, cluster, join, learner, advertise, priority } = options;
  const own = cluster.get(id);
  return {
    id,
    address: advertise ?? (own === undefined ? "" : formatAddress(own)),
    endpoints: join === undefined || join === true ? [] : join,
    as: learner ? "learner" : "voter",
    priority,
  };
}
