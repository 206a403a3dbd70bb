// A group of one runs every job. If its address is that of a service, each instance is such a group.
import { promises as dns, type LookupAddress } from "node:dns";
import { ignoreError, type RaftError, sameBytes } from "@quorate/core";
import {
  type Address,
  formatAddress,
  GuestClock,
  incarnationAt,
  isLoopback,
  memberTlsOf,
  parseAddress,
} from "@quorate/node";
import { Scope } from "@quorate/runtime";
import type { MemberConfig } from "./environment.ts";
import { misconfigured, type ProcessEnvironment } from "./variables.ts";

/** How long a name server and another instance have to answer. Silence proves nothing. */
const answerMs = 1000;
/** A balancer picks an instance for each connection, and may pick this one. */
const callsAtStart = 6;
/** More than one: a balancer that goes round could lead each instance to itself for ever. */
const callsLater = 2;
const againMs = 3000;
/** Where a process reaches itself that listens on all addresses. */
const loopbacks = new Map([
  ["0.0.0.0", "127.0.0.1"],
  ["::", "::1"],
]);

/** Finds out whether the address of a group of one also stands for other instances. */
export class SoleMember {
  readonly #here: Pick<ProcessEnvironment, "addresses">;
  readonly #options: MemberConfig["options"];
  readonly #address: Address;
  readonly #listen: Address;
  #ownLog: Uint8Array | undefined;
  #lookup: Promise<LookupAddress[]> | undefined;

  /** Undefined unless `config` founds a group of one at an address that other machines can mean. */
  static of(
    here: Pick<ProcessEnvironment, "addresses">,
    { options }: MemberConfig,
  ): SoleMember | undefined {
    const [only, ...others] = options.cluster.values();
    if (only === undefined || others.length > 0 || options.join === true) return undefined;
    const address = parseAddress(only);
    return isLoopback(address.host) ? undefined : new SoleMember(here, options, address);
  }

  private constructor(
    here: Pick<ProcessEnvironment, "addresses">,
    options: MemberConfig["options"],
    address: Address,
  ) {
    this.#here = here;
    this.#options = { ...options, tls: memberTlsOf(options) };
    this.#address = address;
    this.#listen = options.listen === undefined ? address : parseAddress(options.listen);
  }

  /** Why it must not run, if so. Until it listens, whoever answers is another instance. */
  async problem(
    isListening: boolean,
    callCount: number = callsAtStart,
  ): Promise<RaftError | undefined> {
    const all = await this.#resolve();
    // If the system does not list them, this member is still recognized by its log.
    const own = this.#here.addresses ?? [];
    const foreign = all.filter(({ address }) => !own.includes(address) && !this.#isLocal(address));
    // One address of each family may be that of a router, which passes connections on.
    if (foreign.some((one) => all.some((other) => other !== one && other.family === one.family))) {
      const listed = all.map(({ address }) => address).join(", ");
      return this.#refusal(`stands for several machines (${listed})`);
    }
    const calls = foreign.flatMap(({ address: host }) =>
      Array.from({ length: callCount }, () => this.#ask({ ...this.#address, host })),
    );
    const logs = (await Promise.all(calls)).filter((log) => log !== undefined);
    if (logs.length === 0) return undefined;
    if (isListening) {
      const { host, port } = this.#listen;
      const ownLog = (this.#ownLog ??= await this.#ask({
        host: loopbacks.get(host) ?? host,
        port,
      }));
      if (ownLog === undefined || logs.every((log) => sameBytes(log, ownLog))) return undefined;
    }
    return this.#refusal("also leads to another instance");
  }

  /** The first problem from now on; undefined once `signal` aborts. Its pauses keep no process alive. */
  async laterProblem(signal: AbortSignal): Promise<RaftError | undefined> {
    const scope = new Scope(new GuestClock(), signal);
    for (;;) {
      await scope.sleep(againMs, { keepAlive: false });
      const problem = signal.aborted ? undefined : await this.problem(true, callsLater);
      if (signal.aborted) return undefined;
      if (problem !== undefined) return problem;
    }
  }

  #ask(address: Address): Promise<Uint8Array | undefined> {
    // Certificates may be unreadable while they are replaced. At a start, the member refuses them itself.
    return incarnationAt(address, this.#options, answerMs).catch(ignoreError);
  }

  /** The distinct addresses of the name; none if that takes long. An answer that is late serves next time. */
  async #resolve(): Promise<LookupAddress[]> {
    this.#lookup ??= dns.lookup(this.#address.host, { all: true }).catch(() => []);
    const scope = new Scope(new GuestClock());
    const found = await scope.within(answerMs, this.#lookup, { keepAlive: false });
    if (found === undefined) return [];
    this.#lookup = undefined;
    const families = new Map(
      found.map(({ address, family }) => [address.replace(/%.*/, ""), family]),
    );
    return Array.from(families, ([address, family]) => ({ address, family }));
  }

  /** Whether `address` leads to this member, though no interface has it. */
  #isLocal(address: string): boolean {
    // Many systems give this to their own name.
    if (address === "127.0.1.1") return true;
    const { host, port } = this.#listen;
    return isLoopback(address) && port === this.#address.port && loopbacks.has(host);
  }

  #refusal(what: string): RaftError {
    return misconfigured(
      `QUORATE_CLUSTER has only ${formatAddress(this.#address)}, which ${what}: each would be a group of ` +
        "one, and run every job. List a name for each instance, as in app-1:7001,app-2:7001,app-3:7001, " +
        "or set QUORATE_ENDPOINTS instead. If there is only this instance, use 127.0.0.1:7001",
    );
  }
}
