import type { Logger } from "pino";
import {
  formatAddress,
  heapBytesMax,
  NodeClock,
  openSnapshotArchive,
  parseAddress,
  RaftError,
  registeredTracer,
  reloadFiles,
  startReplica,
  type Address,
  type NodeId,
  type ReplicaObserver,
  withTracing,
} from "@quorate/node";
import { StoreMember } from "@quorate/store";
import { createHttpServer, type HttpServer, type HttpServerOptions } from "../../http/server.ts";
import type { KvReplica } from "../../http/kv-calls.ts";
import { NodeMetrics } from "../../metrics/node.ts";
import { GroupOverview } from "../../overview/overview.ts";
import { useNativeCrc32c } from "../shell/native-crc32c.ts";
import { version } from "../../version.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { logFlightRecord, recordOnSignal } from "./flight-signal.ts";
import { logFindings } from "../logging/findings.ts";
import { logFormat } from "../logging/format.ts";
import { listenToHangup } from "../shell/hangup.ts";
import { createLog, type LogFormat, type LogLevel } from "../logging/log.ts";
import { LogOutput } from "../logging/output.ts";
import { type MembershipWish, seekMembership } from "./membership-job.ts";
import { warnOfOwnName } from "./own-name.ts";
import { refusalLogger } from "../logging/refusals.ts";
import {
  httpSecurityOf,
  joinCredentialsOf,
  peerTlsOf,
  refuseExposure,
  type SecuritySettings,
  warnOfEavesdroppers,
} from "./security.ts";
import { repairLogger, replicaLogger } from "../logging/replica.ts";

/** Options for one node of the key-value store. */
export interface ServeOptions extends SecuritySettings {
  readonly id: NodeId;
  /** The first nodes, including `id`, and where they listen for one another; when joining, only this one. */
  readonly cluster: ReadonlyMap<NodeId, Address>;
  readonly http: Address;
  /** Whether to serve the dashboard there. By default, it is served. */
  readonly dashboard?: boolean;
  readonly dataDir: string;
  readonly clusterId: string;
  /** Whether to join an existing group, and which nodes to ask to be added. */
  readonly join?: true | readonly string[];
  readonly learner: boolean;
  readonly priority?: number;
  readonly listen?: string;
  readonly advertise?: string;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  /** The length of a tick, in milliseconds. */
  readonly tickMs: number;
  /** How often a leader sends heartbeats, and how long followers wait for one, in ticks. */
  readonly heartbeatTicks: number;
  readonly electionTimeoutTicks: number;
  readonly leaseReads: boolean;
  /** Whether a leader is replaced as soon as its process has ended. */
  readonly earlyElections: boolean;
  /** When to take snapshots, and how many entries to keep after one. */
  readonly snapshotEveryCount: number;
  readonly snapshotEveryBytes: number;
  readonly snapshotTailCount: number;
  readonly segmentBytes: number;
  /** How much disk space to reserve. By default, as much as a segment. */
  readonly reserveBytes?: number;
  /** How much memory the keys and the log may take. By default, most of what the process may use. */
  readonly memoryBytes?: number;
  readonly digestEveryCount: number;
  /** The newest format that this node agrees to. By default, the newest that it understands. */
  readonly formatMax?: number;
  /** How much history the group keeps once this node leads. By default, as much as before. */
  readonly historyCount?: number;
  readonly historyBytes?: number;
  /**
   * Whether to stop when the process that started this one goes away; that process must provide an IPC
   * channel.
   */
  readonly exitWithParent: boolean;
}

/** How long requests in progress have to finish once the node is told to stop, in milliseconds. */
const drainMs = 2_000;
/** How long another node has to take over, and forwarded requests have to settle, in milliseconds. */
const handOverMs = 4_000;

/**
 * Runs a node until a signal asks it to stop, or it fails; a signal also aborts the start. Resolves with the
 * exit status once the log is closed. Rejects with a `CommandError` if it cannot start.
 */
export async function serve(options: ServeOptions): Promise<number> {
  const output = new LogOutput(process.stdout, (lines) => {
    log.warn({ lines }, "lines of this log are missing: its reader was too slow");
  });
  const log = createLog(
    options.id,
    { format: options.logFormat, level: options.logLevel, color: process.stdout.isTTY },
    output,
  );
  logDefects(log);

  const stop = stopReason(options.exitWithParent, () => {
    log.info("SIGHUP: reading certificates and tokens again");
    void reloadFiles();
  });
  const keepRecord = recordOnSignal(options.dataDir, log);
  if (options.learner && options.join === undefined) {
    throw new CommandError("--learner needs --join");
  }
  refuseExposure(options, { http: options.http, peers: peerAddressOf(options) });
  warnOfEavesdroppers(options, options.http, log);
  const security = httpSecurityOf(options, log);
  const credentials = Array.isArray(options.join) ? joinCredentialsOf(options) : {};
  const metrics = new NodeMetrics();
  const tracer = await registeredTracer();
  const stopping = new AbortController();
  void stop.then((reason) => stopping.abort(reason));
  const store = newStore(options);
  const parts = { store, overview: new GroupOverview(), observer: metrics.observer };
  const started = await start(options, log, parts, stopping.signal);
  if (started === undefined) {
    log.info({ reason: await stop }, "stopped before it had started");
    return exitStatus.ok;
  }
  const replica = tracer === undefined ? started : withTracing(started, tracer);
  replica.subscribe(replicaLogger(log));
  metrics.watch(replica, store);
  keepRecord(replica);
  const logRefusal = refusalLogger(log);
  const { http, port } = await listen(replica, options.http, {
    ...security,
    dashboard: options.dashboard,
    store,
    overview: parts.overview,
    continueTrace: tracer?.continueTrace,
    onDefect: (err) => log.error({ err: err.cause ?? err }, "a request failed because of a bug"),
    openSnapshot: () => openSnapshotArchive(options.dataDir),
    metrics: (status) => metrics.text(status),
    onRefusedClient: (refused) => {
      metrics.countRefusedClient(refused);
      logRefusal(refused);
    },
  });
  const stopFindings = logFindings(() => http.status(), log);
  const stopFormat = logFormat(() => store.status(), log);
  const clients = formatAddress({ ...options.http, port });
  log.info(
    { version, pid: process.pid, http: clients, dataDir: options.dataDir },
    `node ${options.id} serves`,
  );
  void warnOfOwnName({ clients: options.http.host, nodes: peerAddressOf(options).host }, log);
  const membership = (signal: AbortSignal): Promise<string | undefined> =>
    seekMembership(started, { ...roleOf(options), credentials }, log, signal);
  return runNode({ replica, http, log, stop, membership })
    .finally(stopFindings)
    .finally(stopFormat);
}

function newStore({ formatMax, historyCount, historyBytes }: ServeOptions): StoreMember {
  const history = { countMax: historyCount, bytesMax: historyBytes };
  return new StoreMember({ clock: new NodeClock(), formatMax, history });
}

/** The role that a node is to have in its group, and whom to ask for it. */
function roleOf(options: ServeOptions): Omit<MembershipWish, "credentials"> {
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

/** What `runNode` needs: a node that serves. */
export interface ServingNode {
  readonly replica: KvReplica;
  readonly http: HttpServer;
  readonly log: Logger;
  /** Resolves with a reason when the node should stop. */
  readonly stop: Promise<string>;
  /**
   * Gives the node its intended role in its group. Resolves with the reason if that is impossible, and
   * otherwise with undefined.
   */
  readonly membership?: (signal: AbortSignal) => Promise<string | undefined>;
}

/** Why a node stops: it was asked to, or it has to. */
interface StopReason {
  readonly kind: "asked" | "failed" | "removed" | "unwanted";
  readonly reason: string;
}

const statusOf: Record<StopReason["kind"], number> = {
  asked: exitStatus.ok,
  failed: exitStatus.failed,
  removed: exitStatus.removed,
  unwanted: exitStatus.failed,
};

/**
 * Waits until the node should stop or has to, and then stops it: no new work is accepted, requests in
 * progress get a moment to finish, a leader transfers its leadership, the rest fails, and the log is closed.
 * Resolves with the exit status.
 */
export async function runNode({
  replica,
  http,
  log,
  stop,
  membership = () => Promise.resolve(undefined),
}: ServingNode): Promise<number> {
  const ending = new AbortController();
  const unwanted = new Promise<StopReason>((resolve, reject) => {
    membership(ending.signal).then((reason) => {
      if (reason !== undefined) resolve({ kind: "unwanted", reason });
    }, reject);
  });
  const asked = stop.then((reason): StopReason => ({ kind: "asked", reason }));
  const { kind, reason } = await Promise.race([asked, endOf(replica), unwanted]);
  ending.abort();
  if (kind === "asked") log.info({ reason }, "stopping");
  else log.fatal({ reason }, "stopping");
  if (kind !== "failed") await http.drain(drainMs);
  try {
    await replica.close();
  } finally {
    await http.close();
  }
  log.info("stopped");
  return statusOf[kind];
}

/** Resolves once the replica has ended by itself. */
function endOf(replica: KvReplica): Promise<StopReason> {
  return new Promise((resolve) => {
    const onFailed = (reason: string): void => resolve({ kind: "failed", reason });
    const onRemoved = (): void => {
      const reason =
        "this node was removed from its group for good; to come back, " +
        "it needs an empty data directory and an id that was never used";
      resolve({ kind: "removed", reason });
    };
    replica.subscribe((event) => {
      if (event.kind === "failed") onFailed(event.error.message);
      else if (event.kind === "removed") onRemoved();
    });
    const { state, failure } = replica.status();
    if (state === "failed") onFailed(failure ?? "the replica failed");
    else if (state === "removed") onRemoved();
  });
}

/** What a replica is started with, and the rest of the node uses as well. */
interface StartedParts {
  readonly store: StoreMember;
  readonly overview: GroupOverview;
  readonly observer: ReplicaObserver;
}

/** The part of the heap that keys may take. V8 needs some of it to work, and gives up without it. */
const heapShare = 0.8;

/** Starts the replica; undefined if `signal` aborted the start. */
async function start(
  options: ServeOptions,
  log: Logger,
  { store, overview, observer }: StartedParts,
  signal: AbortSignal,
): Promise<KvReplica | undefined> {
  await useNativeCrc32c();
  const objectBytesMax = heapBytesMax() * heapShare;
  try {
    return await startReplica({
      id: options.id,
      cluster: new Map([...options.cluster].map(([id, address]) => [id, formatAddress(address)])),
      dataDir: options.dataDir,
      clusterId: options.clusterId,
      stateMachine: store.stateMachine,
      companion: overview.companion(store.companion),
      digestEveryCount: options.digestEveryCount,
      memoryBytesMax: options.memoryBytes,
      isMemoryFull: () => store.machine.objectBytes > objectBytesMax,
      observer: overview.observer(observer),
      signal,
      join: options.join !== undefined,
      listen: options.listen,
      advertise: options.advertise,
      tls: peerTlsOf(options, log),
      tickMs: options.tickMs,
      handOverTimeoutMs: handOverMs,
      earlyElections: options.earlyElections,
      snapshotEveryCount: options.snapshotEveryCount,
      snapshotEveryBytes: options.snapshotEveryBytes,
      snapshotTailCount: options.snapshotTailCount,
      segmentBytes: options.segmentBytes,
      reserveBytes: options.reserveBytes ?? options.segmentBytes,
      raft: {
        heartbeatTicks: options.heartbeatTicks,
        electionTimeoutTicks: options.electionTimeoutTicks,
        leaseReads: options.leaseReads,
      },
      ...repairLogger(log),
      onFlightRecord: (result) => logFlightRecord(log, result),
      onRefused: ({ direction, peer, address, error }) => {
        log.warn({ direction, peer, address, reason: error.reason }, "connection refused");
      },
    });
  } catch (error) {
    if (error instanceof RaftError && error.code === "aborted") return undefined;
    throw dataDirError(error, ["wrong_identity"]);
  }
}

/** Where this node listens for its peers. */
function peerAddressOf({ id, cluster, listen: given }: ServeOptions): Address {
  const own = cluster.get(id) ?? { host: "localhost", port: 0 };
  return given === undefined ? own : parseAddress(given);
}

/** Listens for clients, and reports the port. */
async function listen(
  replica: KvReplica,
  address: Address,
  options: HttpServerOptions,
): Promise<{ readonly http: HttpServer; readonly port: number }> {
  try {
    const http = createHttpServer(replica, options);
    return { http, port: await http.listen(address.host, address.port) };
  } catch (error) {
    await replica.close();
    if (error instanceof Error && "syscall" in error) {
      const where = formatAddress(address);
      throw new CommandError(`--http: cannot listen for clients on ${where}: ${error.message}`);
    }
    throw dataDirError(error, ["wrong_identity"]);
  }
}

/**
 * Resolves with the reason why the node is asked to stop. Further signals are caught and have no effect.
 * `onReload` is called when a signal asks it to read its files again.
 */
function stopReason(exitWithParent: boolean, onReload: () => void): Promise<string> {
  return new Promise((resolve) => {
    process.on("SIGTERM", () => resolve("SIGTERM"));
    process.on("SIGINT", () => resolve("SIGINT"));
    listenToHangup({ onClosed: () => resolve("the terminal was closed"), onAsked: onReload });
    if (!exitWithParent) return;
    process.on("disconnect", () => resolve("the parent is gone"));
    // Listening keeps the channel open, which must not keep a stopped node from exiting.
    process.channel?.unref();
    if (!process.connected) resolve("the parent is gone");
  });
}

/**
 * Logs an unexpected exception. The process then dies at once, which is best when its state is unknown:
 * everything acknowledged is on disk.
 */
function logDefects(log: Logger): void {
  process.on("uncaughtExceptionMonitor", (err) => log.fatal({ err }, "a bug; stopping at once"));
}
