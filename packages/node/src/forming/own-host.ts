import { isIPv6 } from "node:net";
import { RaftError } from "@quorate/core";
import { type Address, isWildcard, parseAddress } from "../addresses/address.ts";
import { type NetworkInterface, networkInterfaces } from "../system/machine.ts";
import type { Discovery } from "./discovery.ts";

/**
 * Chooses the address of this machine at which others reach an instance that listens at `wildcard`. That is
 * an address which discovery has `found`, or else the one that shares the longest prefix with such an
 * address.
 */
export function ownHostAmong(
  found: readonly string[],
  wildcard: string,
  interfaces: readonly NetworkInterface[] = networkInterfaces() ?? [],
): string {
  const hosts = found.map((address) => parseAddress(address).host.toLowerCase());
  const rankOf = ({ address, internal }: NetworkInterface): number[] => [
    Number(hosts.includes(address)),
    Math.max(0, ...hosts.map((host) => sharedPartCount(host, address))),
    Number(!internal),
    Number(isIPv6(address) === (hosts.length > 0 && hosts.every((host) => isIPv6(host)))),
  ];
  const [best] = interfaces
    .filter(({ address }) => !/^(fe80:|169\.254\.)/.test(address))
    .filter(({ address }) => isIPv6(wildcard) || !isIPv6(address))
    .map((each) => ({ host: each.address, rank: rankOf(each) }))
    .toSorted(
      (a, b) => b.rank.map((part, place) => part - (a.rank[place] ?? 0)).find(Boolean) ?? 0,
    );
  return best?.host ?? "127.0.0.1";
}

/**
 * Returns the addresses at which an instance without the option `listen` tries to listen, in order. Unless
 * discovery names one port for all machines, these are the discovered addresses that belong to this
 * machine.
 */
export async function defaultPlaces(
  discovery: Pick<Discovery, "port" | "isLoopback" | "find">,
  interfaces: readonly NetworkInterface[] = networkInterfaces() ?? [],
): Promise<readonly Address[]> {
  // With IPv6, one socket serves both kinds of addresses.
  const all = interfaces.some(({ address }) => isIPv6(address)) ? "::" : "0.0.0.0";
  if (discovery.port !== undefined && !discovery.isLoopback) {
    return [{ host: all, port: discovery.port }];
  }
  const found = (await discovery.find().catch(() => [])).map(parseAddress);
  const own = found.flatMap(({ host, port }) => {
    if (host === "::1" || host.startsWith("127.")) return { host, port };
    return interfaces.some(({ address }) => address === host) ? { host: all, port } : [];
  });
  if (own.length > 0) return own;
  const [port = 7001, another] = new Set(found.map((address) => address.port));
  return [{ host: all, port: another === undefined ? port : 7001 }];
}

/**
 * Throws `invalid_options` if an instance would listen at a wildcard but may not list the addresses of its
 * machine. It would have no address to announce.
 */
export function checkOwnHostKnown(places: readonly Address[]): void {
  if (!places.some(({ host }) => isWildcard(host)) || networkInterfaces() !== undefined) return;
  throw new RaftError(
    "invalid_options",
    "this process may not list the addresses of its machine: set QUORATE_ADVERTISE, or the option " +
      "advertise, to the HOST:PORT at which the others reach it",
  );
}

function sharedPartCount(one: string, other: string): number {
  if (isIPv6(one) !== isIPv6(other)) return 0;
  const [ours, theirs] = [one.split(/[.:]/), other.split(/[.:]/)];
  const differs = ours.findIndex((part, place) => part !== theirs[place]);
  return differs < 0 ? ours.length : differs;
}
