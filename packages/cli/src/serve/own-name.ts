import { lookup } from "node:dns/promises";
import { orElse } from "@quorate/core";
import { isLoopback } from "@quorate/node";
import type { Logger } from "pino";

/** Finds the address that a name stands for on this machine, and on which a server listens. */
export type FindAddress = (host: string) => Promise<{ readonly address: string }>;

/**
 * Warns if other machines cannot connect although that was intended: many systems take their own name for an
 * address like 127.0.1.1, which only they can reach. `hosts` says where this node listens, by for whom.
 */
export async function warnOfOwnName(
  hosts: Readonly<Record<string, string>>,
  log: Pick<Logger, "warn">,
  find: FindAddress = lookup,
): Promise<void> {
  for (const [whom, host] of Object.entries(hosts)) {
    // Whoever writes such an address means it.
    if (isLoopback(host)) continue;
    // If the name has no address, listening has failed, and that was reported.
    const { address } = await find(host).catch(orElse({ address: host }));
    if (!isLoopback(address)) continue;
    const remedy = `Listen on an address of this machine instead, or correct ${host} in /etc/hosts.`;
    log.warn(
      { remedy },
      `${host} is ${address} on this machine, so other machines cannot reach its port for ${whom}`,
    );
  }
}
