// Node.js applies NODE_USE_ENV_PROXY only to its global agents, and the client for S3 has agents of its own.
// Only a bucket is reached through a proxy: members and their clients always connect directly.
import type { Agent, AgentOptions } from "node:http";
import type { Duplex } from "node:stream";
import { UnfakedClock } from "../system/unfaked-clock.ts";

const schemes = ["http", "https"] as const;

/** For each scheme that has a proxy, the option `proxyEnv` of an agent. It can be sent to another thread. */
export type Proxies = Partial<Record<(typeof schemes)[number], Readonly<Record<string, string>>>>;

/**
 * Returns the proxies that Node.js uses on this thread. Its global agents know them, whether a variable, a
 * flag or `http.setGlobalProxyFromEnv` has turned them on.
 */
export function currentProxies(): Proxies {
  const proxies: Proxies = {};
  for (const scheme of schemes) {
    const agent: Agent & { options?: AgentOptions } = process.getBuiltinModule(
      `node:${scheme}`,
    ).globalAgent;
    const variables = agent.options?.proxyEnv;
    const valueOf = (name: string): string =>
      variables?.[name] || variables?.[name.toUpperCase()] || "";
    const name = `${scheme}_proxy`;
    if (valueOf(name) !== "") {
      proxies[scheme] = { [name]: valueOf(name), no_proxy: valueOf("no_proxy") };
    }
  }
  return proxies;
}

/**
 * Returns the options `httpAgent` and `httpsAgent` of a client for S3, for the schemes that have a proxy. If
 * the client got only the agents' options, it would drop them for a large upload.
 */
export function agentsFor(proxies: Proxies, silenceMs: number): Record<string, Agent> {
  const agents: Record<string, Agent> = {};
  for (const scheme of schemes) {
    const options = { keepAlive: true, timeout: silenceMs, proxyEnv: proxies[scheme] };
    if (options.proxyEnv === undefined) continue;
    const agent = new (process.getBuiltinModule(`node:${scheme}`).Agent)(options);
    if (scheme === "https") guardTunnels(agent, silenceMs);
    agents[`${scheme}Agent`] = agent;
  }
  return agents;
}

/**
 * Closes each connection of `agent` whose tunnel fails, or is not ready within `waitMs`. Until then, the
 * connection belongs to no request, so the client for S3 cannot close it. Node.js leaves it open if the proxy
 * refuses, without a listener for its errors, and waits for ever for the handshake inside a tunnel.
 */
function guardTunnels(agent: Agent, waitMs: number): void {
  const connect = agent.createConnection.bind(agent);
  const clock = new UnfakedClock();
  agent.createConnection = (options, onDone) => {
    const socket = connect(options, (error, tunnel) => {
      timer.cancel();
      if (error) socket?.destroy();
      onDone?.(error, tunnel);
    });
    const timer = clock.setTimer(waitMs, () => {
      // For a host in NO_PROXY there is no tunnel, and the agent has taken the connection itself.
      if (!socket || isInPool(agent, socket)) return;
      socket.destroy(new Error(`the tunnel through the proxy was not ready within ${waitMs} ms`));
    });
    timer.keepAlive(false);
    // Node.js reports each error that matters through the callback or the request.
    return socket?.on("error", () => {});
  };
}

function isInPool({ sockets, freeSockets }: Agent, socket: Duplex): boolean {
  const pools: (readonly Duplex[] | undefined)[] = [
    ...Object.values(sockets),
    ...Object.values(freeSockets),
  ];
  return pools.some((pool) => pool?.includes(socket));
}
