import { checkFlag } from "@quorate/core";
import type { Host } from "@quorate/host";
import { DirectoryListener, hostLabel, type HostOptions, warnThrough } from "@quorate/node";

/**
 * Starts a host of many groups in this process, with one port and one link to each other host:
 * locks the data directory, listens, and joins the cluster. The promise resolves even if no other
 * host is running. The program then asks for its groups with `replica` and `shards`, on every host.
 *
 * Unless it listens on a loopback address, a host needs `secret`, `tls` or `insecure`. The `quorate`
 * command reaches the host with `--endpoints dir:PATH`, where `PATH` is its data directory.
 *
 * Rejects with `invalid_options` (also if it cannot listen on the address), `locked` if another
 * process uses the directory, `wrong_identity` if the directory belongs to another host, another
 * cluster or a single replica, `aborted` if `signal` is aborted, `corrupt`, `log_lost`, `disk_full`
 * or `storage_failed`. Nothing is left running after a rejection.
 *
 * @example
 * ```ts
 * import { replicated, startHost } from "quorate";
 *
 * const cart = replicated({
 *   initial: () => ({ items: new Map<string, string[]>() }),
 *   commands: {
 *     add: ({ items }, user: string, item: string) => {
 *       items.set(user, [...(items.get(user) ?? []), item]);
 *     },
 *   },
 * });
 * const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
 * const host = await startHost({ id: 1, cluster, dataDir: "data/1" });
 * const carts = await host.shards("carts", { count: 64, stateMachine: cart });
 * await cart.on(carts.of("ada")).add("ada", "apple");
 * await host.close();
 * ```
 */
export async function startHost(options: HostOptions): Promise<Host> {
  const { startBareHost } = await import("./bare.ts");
  // That function says what is wrong.
  if (typeof options !== "object" || options === null) return startBareHost(options);
  const { adminSocket = true } = options;
  checkFlag("adminSocket", adminSocket);
  if (!adminSocket) return startBareHost(options);
  const warn = warnThrough(options.onError);
  const listener = new DirectoryListener(async (common) => {
    const { createHostServer } = await import("./http.ts");
    return createHostServer(host, common);
  }, warn);
  const host = await startBareHost(options, () => listener.close());
  await listener.listen(options.dataDir, hostLabel, warn);
  return host;
}
