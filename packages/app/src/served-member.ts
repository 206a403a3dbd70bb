import { beforeClose } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { parseAddress } from "@quorate/node";
import type { ReplicaObserver } from "@quorate/runtime";
import type { NodeMetrics } from "@quorate/server";
import type { InstanceConfig, MemberConfig } from "./environment.ts";
import type { MemberStore } from "./open-store.ts";
import { overviewOf } from "./shown-member.ts";
import { misconfigured } from "./variables.ts";

/**
 * Opens a member, and serves it at `config.http` if there is such an address. Rejects as `open` does, and
 * with `invalid_options` if it cannot serve.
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
  const observer: ReplicaObserver = {
    onPersisted: (batch) => metrics?.observer.onPersisted?.(batch),
    onCommitted: (batch) => metrics?.observer.onCommitted?.(batch),
    onApplied: (batch) => metrics?.observer.onApplied?.(batch),
    onProposal: (stages) => metrics?.observer.onProposal?.(stages),
  };
  const store = await open({ ...config, options: { ...config.options, observer } });
  try {
    const { createHttpServer, NodeMetrics: Metrics } = await import("./http.ts");
    const { replica, raw } = store;
    const server = createHttpServer(replica, {
      store: raw,
      overview: overviewOf(raw),
      tokenFile,
      metrics: (status) => {
        if (metrics === undefined) (metrics = new Metrics()).watch(replica, raw);
        return metrics.text(status);
      },
      onRefusedClient: (refused) => metrics?.countRefusedClient(refused),
    });
    beforeClose(raw, () => server.close());
    const { host, port } = parseAddress(http);
    await server.listen(host, port);
    return store;
  } catch (error) {
    await store.close();
    const reason = error instanceof RaftError ? error.reason : String(error);
    throw misconfigured(`cannot serve at QUORATE_HTTP, ${http}: ${reason}`);
  }
}
