import type { Host } from "@quorate/host";
import type { HostOptions } from "./options.ts";

/**
 * Starts a host of many groups in this process, with one port and one link to each other host:
 * locks the data directory, listens, and joins the cluster. The promise resolves even if no other
 * host is running. The program then asks for its groups with `replica` and `shards`, on every host.
 *
 * Unless it listens on a loopback address, a host needs `secret`, `tls` or `insecure`.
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
  // Most programs have one group, and need not load this.
  const { openInProcess } = await import("./open.ts");
  return openInProcess(options);
}
