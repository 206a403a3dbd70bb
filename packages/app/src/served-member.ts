import { beforeClose } from "@quorate/coordinate";
import { ignoreError, RaftError } from "@quorate/core";
import { GuestClock, parseAddress, systemCode } from "@quorate/node";
import { Alerts, Scope } from "@quorate/runtime";
import type { HttpServerOptions, NodeMetrics } from "@quorate/server";
import type { InstanceHttpServer } from "@quorate/server/internal";
import type { InstanceConfig, MemberConfig } from "./environment.ts";
import { memberOf } from "./measured-member.ts";
import type { MemberStore } from "./open-store.ts";
import { onError } from "./shared.ts";
import { servingOptionsOf } from "./shown-member.ts";
import { misconfigured } from "./variables.ts";

/** How often a process tries a port that another has, in milliseconds. */
const againMs = 500;
/** How often that may fail in silence: a process that has given up the directory may still drain. */
const failureCountMax = 60;

/**
 * Opens a member, and serves it at `config.http` if there is such an address. Rejects as `open` does, and
 * with `invalid_options` if it cannot serve once the member is open.
 *
 * The port opens as soon as this process holds the member's directory, which a script does not. Local
 * processes have the same variables, as the workers of PM2 do, so one of them serves at a time. Only one
 * that has joined may take the port, since it keeps it from the others.
 */
export async function openServed<Config extends MemberConfig | InstanceConfig>(
  config: Config,
  tokenFile: string | undefined,
  open: (config: Config) => Promise<MemberStore>,
): Promise<MemberStore> {
  const { http, options } = config;
  if (http === undefined) return open(config);
  const { insecure, isStandIn: letsProcessEnd } = options;
  const port = new MemberPort(http, { tokenFile, insecure, letsProcessEnd });
  const isLocal = Reflect.get(options, "discover") === "local";
  const onWaiting = isLocal ? undefined : port.onWaiting;
  let store: MemberStore;
  try {
    store = await open({ ...config, options: { ...options, onWaiting } });
  } catch (error) {
    await port.close();
    throw error;
  }
  const isSiblings = (error: unknown): boolean =>
    isLocal &&
    systemCode(error) === "EADDRINUSE" &&
    store.replica.members.list().members.length > 1;
  try {
    beforeClose(store.raw, () => port.close());
    await port.serve(store, isSiblings);
    return store;
  } catch (error) {
    await Promise.all([port.close(), store.close()]);
    throw unserved(http, error);
  }
}

/** The port of `QUORATE_HTTP`. Until it has a store, it only says that the process is alive and why it waits. */
class MemberPort {
  readonly #address: string;
  readonly #options: HttpServerOptions;
  readonly #scope = new Scope(new GuestClock());
  #server: InstanceHttpServer | undefined;
  /** The attempt to listen that is in progress, or has succeeded. */
  #listening: Promise<void> | undefined;
  #store: MemberStore | undefined;
  /** Undefined until the process holds the directory. */
  #waitsFor: string | undefined;
  /** Made when they are first asked for: they sample the event loop from then until the process ends. */
  #metrics: NodeMetrics | undefined;

  constructor(address: string, options: HttpServerOptions) {
    this.#address = address;
    this.#options = options;
  }

  /** The process holds the directory. The one that held it before may still have the port. */
  readonly onWaiting = (waitsFor: string): void => {
    const isFirst = this.#waitsFor === undefined;
    this.#waitsFor = waitsFor;
    if (isFirst) this.#keepTrying(() => false).catch(onError);
  };

  /** Serves `store` from now on. Rejects if it cannot listen, unless the failure `isInOrder`. */
  async serve(store: MemberStore, isInOrder: (error: unknown) => boolean): Promise<void> {
    (await this.#loadServer()).attach(store.replica, servingOptionsOf(store.raw));
    this.#store = store;
    this.#measure();
    await this.#listen().catch((error: unknown) => {
      if (!isInOrder(error)) throw error;
      this.#keepTrying(isInOrder).catch(onError);
    });
  }

  /** Releases the port. Safe to call again. */
  async close(): Promise<void> {
    this.#scope.stop();
    await this.#listening?.catch(ignoreError);
    await this.#server?.close();
  }

  /** Listens once the process that has the port has ended. Sharing it would mix the metrics of several members. */
  async #keepTrying(isInOrder: (error: unknown) => boolean): Promise<void> {
    const scope = this.#scope;
    const failures = new Alerts({ afterCount: failureCountMax });
    for (; scope.isRunning; await scope.sleep(againMs, { keepAlive: false })) {
      try {
        return await this.#listen();
      } catch (error) {
        if (!scope.isRunning) return;
        if (isInOrder(error)) failures.clear("");
        else if (failures.note("")) onError(unserved(this.#address, error));
      }
    }
  }

  #listen(): Promise<void> {
    const attempt = async (): Promise<void> => {
      const server = await this.#loadServer();
      const { host, port } = parseAddress(this.#address);
      if (this.#scope.isRunning) await server.listen(host, port);
    };
    return (this.#listening ??= attempt().catch((error: unknown) => {
      this.#listening = undefined;
      throw error;
    }));
  }

  async #loadServer(): Promise<InstanceHttpServer> {
    const { createInstanceHttpServer, NodeMetrics: Metrics } = await import("./http.ts");
    const metrics: NodeMetrics["text"] = (status) => {
      if (this.#metrics === undefined) {
        this.#metrics = new Metrics();
        this.#measure();
      }
      return this.#metrics.text(status);
    };
    return (this.#server ??= createInstanceHttpServer(
      {
        ...this.#options,
        metrics,
        onRefusedClient: (refused) => this.#metrics?.countRefusedClient(refused),
      },
      () => (this.#store === undefined ? this.#waitsFor : undefined),
      metrics,
    ));
  }

  /** Connects the metrics to the store. Called when either comes to exist, so it acts once. */
  #measure(): void {
    const [metrics, store] = [this.#metrics, this.#store];
    if (metrics === undefined || store === undefined) return;
    metrics.watch(store.replica, store.raw);
    memberOf(store)?.observe(metrics.observer);
  }
}

function unserved(http: string, error: unknown): RaftError {
  const reason = error instanceof RaftError ? error.reason : String(error);
  return misconfigured(`cannot serve at QUORATE_HTTP, ${http}: ${reason}`);
}
