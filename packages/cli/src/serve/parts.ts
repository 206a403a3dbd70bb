import { assembleMember, type MemberAssembly } from "@quorate/coordinate";
import { assert, messageOf } from "@quorate/core";
import type { EtcdServer, EtcdServerOptions } from "@quorate/etcd";
import {
  type Address,
  formatAddress,
  machineUptime,
  openSnapshotArchive,
  registeredTracer,
  type RegisteredTracer,
  type StartOptions,
  storeObjectBytesMax,
  storePlatform,
  version,
  warnOfWeakSync,
  withTracing,
} from "@quorate/node";
import type { Companion } from "@quorate/runtime";
import { type HttpServerOptions, type KvReplica, NodeMetrics } from "@quorate/server";
import {
  GroupOverview,
  createInstanceHttpServer,
  type InstanceHttpServer,
} from "@quorate/server/internal";
import type { KvAnswer, KvQuery, StoreMemberOptions } from "@quorate/store";
import type { Logger } from "pino";
import { logFindings } from "../logging/findings.ts";
import { logFormat } from "../logging/format.ts";
import { refusalLogger } from "../logging/refusals.ts";
import { CommandError } from "../shell/exit-status.ts";
import type { Home } from "./flight-signal.ts";
import type { NodeProcess } from "./process.ts";
import { replicaOptionsIn, reportOn } from "./reporting.ts";
import { runNode, type ServingNode } from "./run.ts";

/** What a node serves, however it comes by its group. */
export interface ServingPlan {
  readonly store: Omit<StoreMemberOptions, "clock" | "warn" | "application">;
  /** Where to serve the HTTP interface, if at all. */
  readonly http: (HttpServerOptions & { readonly address: Address }) | undefined;
  /** Where and how to serve etcd's API, if at all. */
  readonly etcd: EtcdPlan | undefined;
}

/** How a node serves etcd's API. */
interface EtcdPlan extends Omit<EtcdServerOptions, "store"> {
  /** Whether the node runs without it if it cannot listen. */
  readonly isOptional?: boolean;
  /** Which flag to name otherwise. */
  readonly urlsByFlag: UrlsByFlag;
}

/** The options of a replica that do not say who it is, or where. */
interface OwnOptions extends Omit<
  StartOptions<KvQuery, KvAnswer>,
  "id" | "cluster" | "dataDir" | "join"
> {
  readonly companion: Companion<KvQuery, KvAnswer>;
}

/** All that a node has around its replica: the store, the listeners, the metrics and the log. */
export class NodeParts {
  readonly #plan: ServingPlan;
  readonly #self: NodeProcess;
  readonly #tracer: RegisteredTracer | undefined;
  readonly #assembly: MemberAssembly;
  readonly #overview = new GroupOverview();
  readonly #metrics = new NodeMetrics();
  #attached: { readonly replica: KvReplica; readonly home: Home } | undefined;
  #http: InstanceHttpServer | undefined;
  #httpAddress: string | undefined;
  #etcd: EtcdServer | undefined;

  private constructor(plan: ServingPlan, self: NodeProcess, tracer: RegisteredTracer | undefined) {
    const warn = (error: unknown): void => self.log.warn(messageOf(error));
    this.#plan = plan;
    this.#self = self;
    this.#tracer = tracer;
    this.#assembly = assembleMember({
      ...plan.store,
      platform: storePlatform({ warn }),
      uptime: machineUptime(),
      objectBytesMax: storeObjectBytesMax(),
    });
    warnOfWeakSync(warn);
  }

  static async create(plan: ServingPlan, self: NodeProcess): Promise<NodeParts> {
    return new NodeParts(plan, self, await registeredTracer());
  }

  /** What the replica must be started with. A signal to the process aborts the start. */
  get replicaOptions(): OwnOptions {
    const { program } = this.#assembly;
    return {
      ...program,
      companion: this.#overview.companion(program.companion),
      observer: this.#overview.observer(this.#metrics.observer),
      ...replicaOptionsIn(this.#self),
    };
  }

  /** The replica has started. */
  attach(started: KvReplica, home: Home): void {
    const replica = this.#tracer === undefined ? started : withTracing(started, this.#tracer);
    this.#attached = { replica, home };
    reportOn(replica, home, this.#self);
    this.#metrics.watch(replica, this.#assembly.member);
    this.#http?.attach(replica);
  }

  /**
   * Listens for clients of the HTTP interface, and resolves with where. They get no data while `waitsFor`
   * says something, which it must until there is a replica.
   */
  async openHttp(waitsFor: () => string | undefined): Promise<string | undefined> {
    if (this.#plan.http === undefined) return undefined;
    const { address, ...options } = this.#plan.http;
    try {
      const http = createInstanceHttpServer(this.#httpOptions(options), waitsFor, () =>
        this.#metrics.text(),
      );
      this.#http = http;
      if (this.#attached !== undefined) http.attach(this.#attached.replica);
      const port = await http.listen(address.host, address.port);
      return (this.#httpAddress = formatAddress({ ...address, port }));
    } catch (error) {
      if (!(error instanceof Error && "syscall" in error)) throw error;
      const where = formatAddress(address);
      throw new CommandError(`--http: cannot listen for clients on ${where}: ${error.message}`);
    }
  }

  /** For a node that does not get as far as `run`. */
  async closeHttp(): Promise<void> {
    await this.#http?.close();
  }

  /** Listens for clients of etcd. Only a node that does so loads what that takes. */
  async openEtcd(): Promise<void> {
    if (this.#plan.etcd === undefined) return;
    const { isOptional, urlsByFlag, ...options } = this.#plan.etcd;
    const [{ log }, { replica }] = [this.#self, this.#started];
    const { createEtcdServer } = await import("@quorate/etcd");
    try {
      this.#etcd = await createEtcdServer({
        ...options,
        store: { raw: this.#assembly.member, replica },
        metrics: async () => (await this.#metrics.text(replica.status())).text,
        onError: (error) => logDefect(log, error),
      });
    } catch (error) {
      if (isOptional !== true || !(error instanceof Error)) {
        throw etcdListenError(error, urlsByFlag);
      }
      log.warn({ reason: error.message }, "this node runs without etcd's API");
    }
  }

  /** Says that the node serves, and does so until it stops: see `runNode`. */
  run(duties: Pick<ServingNode, "membership" | "leave">): Promise<number> {
    const [{ log, stop }, { replica, home }] = [this.#self, this.#started];
    const [store, http, etcd] = [this.#assembly.member, this.#http, this.#etcd];
    const stopFindings = logFindings(() => (http ?? replica).status(), log);
    const stopFormat = logFormat(() => store.status(), log);
    this.#assembly.attach(replica);
    const where = { http: this.#httpAddress, etcd: etcd?.urls.join(","), dataDir: home.dataDir };
    log.info({ version, pid: process.pid, ...where }, `node ${replica.id} serves`);
    void etcd?.ready.then((isReady) => isReady && log.info("ready to serve client requests"));
    return runNode({ replica, store, http, etcd, log, stop, ...duties })
      .finally(stopFindings)
      .finally(stopFormat);
  }

  get #started(): { readonly replica: KvReplica; readonly home: Home } {
    assert(this.#attached !== undefined, "a node serves only once it has a replica");
    return this.#attached;
  }

  #httpOptions(given: HttpServerOptions): HttpServerOptions {
    const { log } = this.#self;
    const logRefusal = refusalLogger(log);
    return {
      ...given,
      continueTrace: this.#tracer?.continueTrace,
      store: this.#assembly.member,
      overview: this.#overview,
      onDefect: (error) => logDefect(log, error.cause ?? error),
      openSnapshot: () => openSnapshotArchive(this.#started.home.dataDir),
      metrics: (status) => this.#metrics.text(status),
      onRefusedClient: (refused) => {
        this.#metrics.countRefusedClient(refused);
        logRefusal(refused);
      },
    };
  }
}

function logDefect(log: Logger, err: unknown): void {
  log.error({ err }, "a request failed because of a bug");
}

/** The URLs at which to serve etcd's API, by the flag that gives them. */
type UrlsByFlag = Readonly<Record<string, readonly string[]>>;

/** What Node.js says about a place at which it could not listen. A socket file has no real port. */
interface ListenFailure extends Error {
  readonly code?: string;
  readonly address?: string;
  readonly port?: number;
  /** Instead of an address: the name that could not be looked up. */
  readonly hostname?: string;
}

/** The error to show if one of `urls` cannot be listened at. Any other `error` is returned unchanged. */
function etcdListenError(error: unknown, urls: UrlsByFlag): unknown {
  if (!isListenFailure(error)) return error;
  const { code, hostname = "", address: host = hostname, port = 0 } = error;
  const where = port > 0 ? formatAddress({ host, port }) : host;
  const gives = (url: string): boolean =>
    port > 0 ? url.endsWith(`:${port}`) : url.includes(host);
  const all = Object.keys(urls);
  const blamed = all.filter((flag) => urls[flag]?.some(gives));
  const start = `${(blamed.length > 0 ? blamed : all).join(" or ")}: cannot listen on ${where}`;
  if (code !== "EADDRINUSE") return new CommandError(`${start}: ${error.message}`);
  const what = port > 0 ? "port" : "path";
  const advice = `If etcd or another node runs there, stop it, or choose another ${what}.`;
  return new CommandError(`${start}: the ${what} is in use\n${advice}`);
}

function isListenFailure(error: unknown): error is ListenFailure {
  if (!(error instanceof Error && "syscall" in error)) return false;
  return error.syscall === "listen" || error.syscall === "bind" || error.syscall === "getaddrinfo";
}
