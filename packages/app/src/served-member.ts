import { beforeClose } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { GuestClock, parseAddress, systemCode } from "@quorate/node";
import { Alerts, Scope } from "@quorate/runtime";
import type { NodeMetrics } from "@quorate/server";
import type { InstanceConfig, MemberConfig } from "./environment.ts";
import { memberOf } from "./measured-member.ts";
import type { MemberStore } from "./open-store.ts";
import { onError } from "./shared.ts";
import { servingOptionsOf } from "./shown-member.ts";
import { misconfigured } from "./variables.ts";

/** How often a process tries a port that another has, in milliseconds. */
const againMs = 500;
/** How often that may fail in silence once it is the only member: one that has left may still drain. */
const failureCountMax = 60;

/**
 * Opens a member, and serves it at `config.http` if there is such an address. Rejects as `open` does, and
 * with `invalid_options` if it cannot serve. Local processes have the same variables, as the workers of PM2
 * do, so one of them serves at a time.
 */
export async function openServed<Config extends MemberConfig | InstanceConfig>(
  config: Config,
  tokenFile: string | undefined,
  open: (config: Config) => Promise<MemberStore>,
): Promise<MemberStore> {
  const { http } = config;
  if (http === undefined) return open(config);
  // Made when they are first asked for: they sample the event loop from then until the process ends.
  let metrics: NodeMetrics | undefined;
  const store = await open(config);
  try {
    const { createHttpServer, NodeMetrics: Metrics } = await import("./http.ts");
    const { replica, raw } = store;
    const server = createHttpServer(replica, {
      ...servingOptionsOf(raw),
      tokenFile,
      insecure: config.options.insecure,
      letsProcessEnd: config.options.isStandIn,
      metrics: (status) => {
        if (metrics === undefined) {
          (metrics = new Metrics()).watch(replica, raw);
          memberOf(store)?.observe(metrics.observer);
        }
        return metrics.text(status);
      },
      onRefusedClient: (refused) => metrics?.countRefusedClient(refused),
    });
    beforeClose(raw, () => server.close());
    const { host, port } = parseAddress(http);
    const listen = (): Promise<unknown> => server.listen(host, port);
    const isSiblings = (error: unknown): boolean =>
      Reflect.get(config.options, "discover") === "local" &&
      systemCode(error) === "EADDRINUSE" &&
      replica.members.list().members.length > 1;
    await listen().catch((error: unknown) => {
      if (!isSiblings(error)) throw error;
      listenLater(store, listen, (later) => isSiblings(later) || unserved(http, later)).catch(
        onError,
      );
    });
    return store;
  } catch (error) {
    await store.close();
    throw unserved(http, error);
  }
}

/**
 * Listens once the process that has the port has ended. Sharing the port would mix the metrics of several
 * members. `check` returns true for a failure that is in order, and otherwise the warning.
 */
async function listenLater(
  { raw }: MemberStore,
  listen: () => Promise<unknown>,
  check: (error: unknown) => true | RaftError,
): Promise<void> {
  const scope = new Scope(new GuestClock());
  const failures = new Alerts({ afterCount: failureCountMax });
  beforeClose(raw, () => scope.stop());
  for (;;) {
    await scope.sleep(againMs, { keepAlive: false });
    if (!scope.isRunning) return;
    try {
      await listen();
      return;
    } catch (error) {
      if (!scope.isRunning) return;
      const verdict = check(error);
      if (verdict === true) failures.clear("");
      else if (failures.note("")) onError(verdict);
    }
  }
}

function unserved(http: string, error: unknown): RaftError {
  const reason = error instanceof RaftError ? error.reason : String(error);
  return misconfigured(`cannot serve at QUORATE_HTTP, ${http}: ${reason}`);
}
