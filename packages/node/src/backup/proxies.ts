// Node.js applies NODE_USE_ENV_PROXY only to its global agents, and the client for S3 has agents of its own.
// Only a bucket is reached through a proxy: members and their clients always connect directly.
import type { Agent, AgentOptions } from "node:http";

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
    const agent: Agent & { options?: AgentOptions & { proxyEnv?: NodeJS.Dict<string> } } =
      process.getBuiltinModule(`node:${scheme}`).globalAgent;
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
    // Only this timeout closes the connection to a proxy that never answers.
    const options = { keepAlive: true, timeout: silenceMs, proxyEnv: proxies[scheme] };
    if (options.proxyEnv === undefined) continue;
    agents[`${scheme}Agent`] = new (process.getBuiltinModule(`node:${scheme}`).Agent)(options);
  }
  return agents;
}
