import { promises as dns } from "node:dns";
import { isIP } from "node:net";
import { ignoreError, messageOf, RaftError, shown } from "@quorate/core";
import { type Clock, inCurrentContext, Scope } from "@quorate/runtime";
import { type Address, formatAddress, isPeerAddress, parseAddress } from "../addresses/address.ts";
import { systemCode } from "../system/system-code.ts";
import { Provenance } from "./provenance.ts";
import { serviceNameOf } from "./service-name.ts";
import { GuestClock } from "../system/clock.ts";

/**
 * How instances find one another. This is either a function that returns addresses, or one or more
 * of the following sources, in an array or separated by commas:
 *
 * - `HOST:PORT`: all addresses of a name, or one address.
 * - `srv:NAME`: the SRV records of a name.
 * - `dns://SERVER/HOST:PORT` and `srv://SERVER/NAME`: like the two above, but asking the name
 *   server at the address `SERVER`.
 * - `local`, which cannot be combined with others: the processes on this machine that have the same
 *   data directory.
 *
 * A function that fails, or has not answered after 30 seconds, is called again.
 */
export type Discover =
  | string
  | readonly string[]
  | (() => readonly string[] | Promise<readonly string[]>);

/** Finds candidates, which are the addresses at which other instances may listen. */
export interface Discovery {
  /** The port at which instances listen, if all have the same and it is known. */
  readonly port: number | undefined;
  /** Whether all sources are loopback addresses. */
  readonly isLoopback: boolean;
  /** The names by which the service is known. Addresses, functions and longer lists of hosts have none. */
  readonly names: readonly string[];
  /** Whether the sources can come to name instances that do not exist yet. */
  readonly isDynamic: boolean;
  /** Whether a name has given `address` among several, as that of a platform's service does. */
  isExpected(address: string): boolean;
  /** Whether the machine at `address` is also found at an address of the other kind, IPv4 or IPv6. */
  isDoubled(address: string): boolean;
  /** Whether the last candidates may lack some, since one of several sources could not be looked up. */
  isPartial(): boolean;
  /**
   * Returns the candidates as IP addresses with ports. Rejects with `unavailable` if an error leaves none.
   */
  find(): Promise<readonly string[]>;
  /** Gives up all lookups, so that none keeps the process alive. */
  close(): void;
}

/** One source of candidates: a name, an address, or the user's function. */
interface Source {
  readonly text: string;
  readonly port: number | undefined;
  /** The name that is looked up, if there is one. */
  readonly name?: string | undefined;
  readonly find: () => Promise<readonly Address[]>;
  readonly resolver?: dns.Resolver | undefined;
}

const findMs = 5000;
/** After this time, a call of the user's function is taken to hang, so that another can begin. */
const functionMs = 30_000;
const foundCountMax = 400;
/** A service has two names while it is renamed. More names are those of hosts. */
const nameCountMax = 2;

/**
 * Creates the discovery that `discover` describes, which never finds the addresses in `ignore`. Throws
 * `invalid_options` if either is malformed.
 */
export function discoveryOf(
  discover: Discover,
  ignore: string | readonly string[] = [],
  clock: Clock = new GuestClock(),
): Discovery {
  const ignored = ignoredIn(ignore);
  const sources =
    typeof discover === "function"
      ? [functionSource(discover, clock)]
      : itemsOf(discover).map(sourceOf);
  const ports = new Set(sources.map(({ port }) => port));
  const timers = new Set<NodeJS.Timeout>();
  const finders = sources.map(({ text, find }) => ({ text, find: oneAtATime(find, timers) }));
  const names = [...new Set(sources.flatMap(({ name }) => name ?? []))].toSorted();
  const provenance = new Provenance();
  let isPartial = false;
  return {
    names: names.length > nameCountMax ? [] : names,
    isDynamic: names.length > 0 || typeof discover === "function",
    isExpected: (address) => provenance.isOfService(address),
    isDoubled: (address) => provenance.isDoubled(address),
    isPartial: () => isPartial,
    port: ports.size === 1 ? sources[0]?.port : undefined,
    isLoopback: sources.every(({ text }) => /^(localhost|127[.\d]+|\[::1\]):/i.test(text)),
    close() {
      for (const timer of timers) timer.unref();
      for (const { resolver } of sources) resolver?.cancel();
    },
    async find() {
      const results = await Promise.allSettled(finders.map(({ find }) => find()));
      const found = results.flatMap((result) =>
        result.status === "fulfilled" ? result.value : [],
      );
      for (const [place, result] of results.entries()) {
        if (result.status === "rejected") ignoreError(result.reason);
        if (result.status === "fulfilled" && sources[place]?.name !== undefined) {
          provenance.note(result.value);
        }
      }
      isPartial = results.some((each) => each.status === "rejected" && !isUnknownName(each.reason));
      const failed = results.findIndex(({ status }) => status === "rejected");
      const result = results[failed];
      if (found.length > 0 || result?.status !== "rejected") {
        const addresses = [...new Set(found.map(formatAddress))];
        return addresses
          .filter((address) => !ignored.has(usualSpelling(address)))
          .slice(0, foundCountMax);
      }
      throw undiscovered(finders[failed]?.text ?? "", result.reason);
    },
  };
}

function ignoredIn(ignore: string | readonly string[]): ReadonlySet<string> {
  const texts: readonly unknown[] = Array.isArray(ignore) ? ignore : [ignore];
  const items = texts.flatMap((text) =>
    typeof text === "string" ? (text.match(/[^,\s]+/g) ?? []) : [""],
  );
  const wrong = items.find((item) => !isPeerAddress(item) || isIP(parseAddress(item).host) === 0);
  if (wrong === undefined) return new Set(items.map(usualSpelling));
  throw new RaftError(
    "invalid_options",
    `ignore must list IP addresses with their ports, such as 10.0.0.4:7001: got ${shown(wrong || ignore)}`,
  );
}

/** An IPv6 address can be written with capitals, and with or without its zeros. */
function usualSpelling(address: string): string {
  const url = `tcp://${address}`;
  return URL.canParse(url) ? new URL(url).host : address;
}

function itemsOf(discover: string | readonly string[]): string[] {
  const texts: readonly unknown[] = Array.isArray(discover) ? discover : [discover];
  const items = texts.flatMap((text) =>
    typeof text === "string" ? (text.match(/[^,\s]+/g) ?? []) : [""],
  );
  if (items.length > 0 && !items.includes("")) return items;
  throw wrongItem(discover);
}

function sourceOf(text: string): Source {
  const [, scheme, server, rest = text] =
    /^(srv(?=:(?!\d*$))|dns(?=:\/\/)):(?:\/\/([^/]+)\/)?(.*)$/.exec(text) ?? [];
  const resolver = server === undefined ? undefined : resolverAt(server, text);
  if (scheme === "srv") {
    if (!/^[\w.-]+$/.test(rest)) throw wrongItem(text);
    const asked = resolver ?? new dns.Resolver();
    const find = async (): Promise<Address[]> => {
      const services = await asked.resolveSrv(rest);
      return allOf(services.map(({ name: host, port }) => addressesOf({ host, port }, resolver)));
    };
    return { text, port: undefined, name: serviceNameOf(rest), find, resolver: asked };
  }
  if (!isPeerAddress(rest)) throw wrongItem(text);
  const address = parseAddress(rest);
  const name = serviceNameOf(address.host);
  return { text, port: address.port, name, find: () => addressesOf(address, resolver), resolver };
}

function functionSource(
  discover: () => readonly string[] | Promise<readonly string[]>,
  clock: Clock,
): Source {
  const ask = inCurrentContext(clock, async () => ({ texts: await discover() }));
  const find = async (): Promise<Address[]> => {
    const answer = await new Scope(clock).within(functionMs, ask(), { keepAlive: false });
    if (answer === undefined) throw new Error(`no answer within ${functionMs / 1000} s`);
    const texts: unknown = answer.texts;
    if (!Array.isArray(texts)) {
      throw new Error(`it returned ${shown(texts)}, not a list of HOST:PORT`);
    }
    return allOf(
      texts.map((text) => parseAddress(String(text))).map((address) => addressesOf(address)),
    );
  };
  return { text: "the function discover", port: undefined, find };
}

function resolverAt(server: string, text: string): dns.Resolver {
  const resolver = new dns.Resolver({ timeout: 1000, tries: 2 });
  try {
    resolver.setServers([server]);
  } catch (error) {
    ignoreError(error);
    throw wrongItem(text);
  }
  return resolver;
}

async function addressesOf({ host, port }: Address, resolver?: dns.Resolver): Promise<Address[]> {
  if (isIP(host) !== 0) return [{ host, port }];
  const hosts =
    resolver === undefined
      ? (await dns.lookup(host, { all: true })).map(({ address }) => address)
      : await allOf([resolver.resolve4(host), resolver.resolve6(host)]);
  return hosts.map((each) => ({ host: each, port }));
}

/** Returns the results of all `searches` that succeed. Rejects only if all of them fail. */
async function allOf<Item>(searches: readonly Promise<readonly Item[]>[]): Promise<Item[]> {
  const results = await Promise.allSettled(searches);
  const [first] = results;
  if (first?.status === "rejected" && results.every(({ status }) => status === "rejected")) {
    throw first.reason;
  }
  return results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
}

/**
 * Limits how long a caller waits for `search`. A search that hangs is not started a second time, because
 * each lookup by the system occupies a thread of the pool that file operations need too.
 *
 * This uses no `Scope`, which decides at the start of a wait whether it keeps the process alive. Here,
 * closing lets the process exit while the wait goes on.
 */
function oneAtATime<Result>(
  search: () => Promise<Result>,
  timers: Set<NodeJS.Timeout>,
): () => Promise<Result> {
  let searching: Promise<Result> | undefined;
  return () => {
    const result = (searching ??= search().finally(() => (searching = undefined)));
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        timers.delete(timer);
        const causes =
          "because a name server is slow, or other work fills the thread pool of Node.js";
        reject(new Error(`no answer within ${findMs / 1000} s, ${causes}`));
      }, findMs);
      timers.add(timer);
      void result.then(resolve, reject).finally(() => {
        timers.delete(timer);
        clearTimeout(timer);
      });
    });
  };
}

function isUnknownName(error: unknown): boolean {
  return ["ENOTFOUND", "ENODATA"].includes(systemCode(error));
}

function undiscovered(text: string, error: unknown): RaftError {
  const whole = text.startsWith("srv:") ? ", which must be fully qualified" : "";
  const reason = isUnknownName(error)
    ? `${text} has no address in DNS, so no instance is found there. Check the name in ` +
      `QUORATE_DISCOVER${whole}, and check that it also lists instances that are not ready yet`
    : `${text} cannot be looked up: ${error instanceof RaftError ? error.reason : messageOf(error)}`;
  return new RaftError("unavailable", reason, { cause: error });
}

function wrongItem(item: unknown): RaftError {
  // A long word is not quoted, since it may be the secret in the wrong variable.
  const got = typeof item === "string" && /^[^.:]{32,}$/.test(item) ? "a long word" : shown(item);
  return new RaftError(
    "invalid_options",
    `discover must be NAME:PORT, srv:NAME, a list of HOST:PORT, local, or a function: got ${got}`,
  );
}
