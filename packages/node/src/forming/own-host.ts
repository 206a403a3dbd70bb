import { isIP, isIPv6 } from "node:net";
import { orElse, RaftError } from "@quorate/core";
import { type Address, isWildcard, parseAddress } from "../addresses/address.ts";
import { type NetworkInterface, networkInterfaces } from "../system/machine.ts";
import type { Discovery } from "./discovery.ts";

/** Lists the addresses that this machine has now. */
export type ListInterfaces = () => readonly NetworkInterface[];

/**
 * The host that an instance announces, unless it was given one. It never tells another machine a loopback
 * address, at which that one would reach itself.
 *
 * At a wildcard, the host is a guess until discovery finds a candidate, and is chosen anew when this
 * machine's addresses change. Once discovery has named it, it stays.
 */
export class OwnAddress {
  readonly #listenHost: string;
  readonly #list: ListInterfaces;
  /** The latest candidates, or the one on another machine that has shown the loopback to be wrong. */
  #found: readonly string[] = [];
  #host: string;
  /** The addresses of this machine among which it was chosen; undefined while it is a guess. */
  #among: string | undefined;
  #isNamed = false;

  constructor(listenHost: string, list: ListInterfaces = () => networkInterfaces() ?? []) {
    this.#listenHost = this.#host = listenHost;
    this.#list = list;
    this.onFound([]);
  }

  get host(): string {
    // An interface may come up, and a peer be dialled through it, before the next discovery.
    if (isLoopback(this.#host) && this.#among === undefined) this.onFound([]);
    return this.#host;
  }

  /** Takes note of what discovery has `found`. */
  onFound(found: readonly string[]): void {
    if (this.#isNamed || !isWildcard(this.#listenHost)) return;
    if (found.length > 0) this.#found = found;
    const interfaces = this.#list();
    const among = interfaces.map(({ address }) => address).join();
    const hosts = this.#found.map(hostOf);
    const isWrong = isLoopback(this.#host) && !hosts.every(isLoopback);
    if (among !== this.#among || isWrong) {
      this.#host = ownHostAmong(this.#found, this.#listenHost, interfaces);
    }
    const isLacking = isLoopback(this.#host) && !hosts.every(isLoopback);
    this.#among = hosts.length === 0 || isLacking ? undefined : among;
    this.#isNamed = hosts.includes(this.#host) && !isLoopback(this.#host);
  }

  /**
   * Call this before telling the host to the instances at `addresses`. Returns why that must not be, with the
   * remedy; undefined if it may.
   */
  obstacleFor(addresses: readonly string[]): string | undefined {
    if (!isLoopback(this.host) || addresses.map(hostOf).every(isLoopback)) return undefined;
    const interfaces = this.#list();
    const far = addresses.find((address) => isElsewhere(hostOf(address), interfaces));
    if (far === undefined) return undefined;
    this.onFound([far]);
    if (!isLoopback(this.#host)) return undefined;
    return isWildcard(this.#listenHost)
      ? `this machine has no address yet at which ${far} could reach it: bring up its network, or set ` +
          "QUORATE_ADVERTISE"
      : `this instance listens at the loopback, where ${far} cannot reach it: change QUORATE_LISTEN, or ` +
          "set QUORATE_ADVERTISE to the address of a proxy";
  }
}

/**
 * Chooses the address of this machine at which others reach an instance that listens at `wildcard`. That is
 * an address which discovery has `found`, or else the one that shares the longest prefix with such an
 * address. It is one of the loopback only if all that were found are, or if there is no other.
 */
export function ownHostAmong(
  found: readonly string[],
  wildcard: string,
  interfaces: readonly NetworkInterface[] = networkInterfaces() ?? [],
): string {
  const all = found.map(hostOf);
  // Many systems resolve their own name to the loopback, and the names of the others to their real addresses.
  const hosts = all.every(isLoopback) ? all : all.filter((host) => !isLoopback(host));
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
  const found = (await discovery.find().catch(orElse([]))).map(parseAddress);
  const isSpread = found.some(({ host }) => isElsewhere(host, interfaces));
  const own = found.flatMap(({ host, port }) => {
    if (isLoopback(host)) return { host: isSpread ? all : host, port };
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

/** Other instances announce addresses too, which need not be well formed. */
function hostOf(address: string): string {
  return address.replace(/^\[|\]?:\d+$/g, "").toLowerCase();
}

function isLoopback(host: string): boolean {
  return /^(::1|(::ffff:)?127\.[\d.]+|localhost)$/i.test(host);
}

/** Whether `host` is known to be another machine's. Of a name, that is not known. */
function isElsewhere(host: string, interfaces: readonly NetworkInterface[]): boolean {
  const isOwn = isLoopback(host) || interfaces.some(({ address }) => address === host);
  return !isOwn && isIP(host) !== 0;
}

function sharedPartCount(one: string, other: string): number {
  if (isIPv6(one) !== isIPv6(other)) return 0;
  const [ours, theirs] = [one.split(/[.:]/), other.split(/[.:]/)];
  const differs = ours.findIndex((part, place) => part !== theirs[place]);
  return differs < 0 ? ours.length : differs;
}
