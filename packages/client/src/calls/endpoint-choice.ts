import { ignoreError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import { ApiError } from "../api/error.ts";
import { networkScope } from "./scope.ts";
import { ExchangeError, type Transport } from "./transport.ts";

/** Which nodes can serve a call: those that know a leader, or all that are running. */
export type Need = "ready" | "alive";

/** An endpoint for a call, or the reason why there is none. */
export type Choice =
  | { readonly endpoint: URL }
  | { readonly endpoint: undefined; readonly reason: string };

/** How long a search waits for nodes to answer whether they can serve, in milliseconds. */
const searchMs = 1_000;
/** How long a node has to answer that, in milliseconds. */
const probeTimeoutMs = 5_000;
/** How long that may take in total, in milliseconds, if the name of the node is slow to look up. */
const probeWholeMs = 20_000;
/** How much longer than the others a node that is overdue is awaited in a search, in milliseconds. */
const overdueProbeMs = 100;

const probePaths: Record<Need, string> = { ready: "/readyz", alive: "/healthz" };

/**
 * Picks the endpoint for a call: the one that was last ready, as long as it serves, and otherwise the first
 * that says that it can. Asking first avoids sending calls to a node that would accept one and never answer.
 * That would cost the time of an attempt, or the whole call if it is a change that cannot be retried on
 * another node.
 */
export class EndpointChoice {
  readonly #endpoints: readonly URL[];
  readonly #transport: Transport;
  /** The endpoint that calls go to; undefined until one was found. Only this class changes it. */
  current: URL | undefined;
  /** Searches in progress, by what is needed and which endpoint is avoided. */
  readonly #searches = new Map<string, Promise<Choice>>();
  /**
   * Questions that were not answered yet, by URL. An answer that is too late for one search counts for the
   * next: otherwise, a node that is slow or far away would never be found.
   */
  readonly #probes = new Map<string, Promise<Verdict>>();

  /** Throws `invalid_argument` if there are no endpoints. */
  constructor(endpoints: readonly URL[], transport: Transport) {
    if (endpoints.length === 0) throw new ApiError("invalid_argument", "there are no endpoints");
    this.#endpoints = endpoints;
    this.#transport = transport;
    // With a single endpoint there is no choice, so it is never asked.
    if (endpoints.length === 1) this.current = endpoints[0];
  }

  /**
   * An endpoint for a call that needs `need`. Returns `avoid` only if no other will do, and never if it
   * `isLeaving`. Never rejects.
   */
  async find(
    need: Need,
    options: {
      readonly timeoutMs: number;
      readonly avoid: URL | undefined;
      readonly isLeaving?: boolean;
      readonly signal?: CallOptions["signal"];
    },
  ): Promise<Choice> {
    if (this.current !== undefined) return { endpoint: this.current };
    const { timeoutMs, avoid, isLeaving = false, signal } = options;
    const choice = await networkScope(signal).within(timeoutMs, this.#search(need, avoid));
    if (choice?.endpoint !== undefined) return choice;
    if (avoid !== undefined && !isLeaving) return { endpoint: avoid };
    return choice ?? { endpoint: undefined, reason: "no node reported in time that it can serve" };
  }

  /**
   * An endpoint for a hedge, while the node at `overdue` has yet to answer. That one is returned if no other
   * can serve but it says that it can, and if it is the only one: it may be a load balancer. Never rejects.
   */
  async findBeside(
    overdue: URL,
    need: Need,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: CallOptions["signal"] },
  ): Promise<Choice> {
    if (this.#endpoints.length === 1) return { endpoint: overdue };
    if (this.current !== undefined && this.current !== overdue) {
      return { endpoint: this.current };
    }
    const scope = networkScope(signal);
    const probe = this.#probe(overdue, probePaths[need]).catch(ignoreError);
    const choice = await scope.within(timeoutMs, this.#search(need, overdue));
    if (choice?.endpoint !== undefined) return choice;
    if ((await scope.within(overdueProbeMs, probe)) === "serves") {
      return { endpoint: overdue };
    }
    const others = choice === undefined ? "" : `, and ${choice.reason}`;
    return { endpoint: undefined, reason: `${overdue.origin} does not answer${others}` };
  }

  /** `endpoint` has served a call that another node has not: the next calls go there. */
  prefer(endpoint: URL): void {
    this.current = endpoint;
  }

  /** Asks all nodes except `avoid`. All calls with the same needs share one search, however many they are. */
  #search(need: Need, avoid: URL | undefined): Promise<Choice> {
    const name = `${need} ${avoid?.origin ?? ""}`;
    const known = this.#searches.get(name);
    if (known !== undefined) return known;
    const others = this.#endpoints.filter((endpoint) => endpoint !== avoid);
    const search = this.#first(others, probePaths[need]).finally(() => this.#searches.delete(name));
    this.#searches.set(name, search);
    return search;
  }

  /** `endpoint` did not serve a call: another one will be searched for next time. */
  forget(endpoint: URL): void {
    if (this.current === endpoint && this.#endpoints.length > 1) this.current = undefined;
  }

  /** The first of `endpoints` that answers in time that it can serve. */
  async #first(endpoints: readonly URL[], path: string): Promise<Choice> {
    const reasons: string[] = [];
    /** One that is behind a login, which has refused the question. Its refusal of the call says more than a timeout. */
    let guarded: URL | undefined;
    try {
      const endpoint = await Promise.any(
        endpoints.map(async (candidate) => {
          const probe = this.#probe(candidate, path).catch(ignoreError);
          const verdict = await networkScope().within(searchMs, probe);
          if (verdict === "serves") return candidate;
          if (verdict?.status === 401 || verdict?.status === 403) guarded ??= candidate;
          const { reason } = verdict ?? { reason: `no answer within ${Math.round(searchMs)} ms` };
          reasons.push(`${candidate.origin}: ${reason}`);
          throw new ExchangeError(reason, false);
        }),
      );
      return { endpoint };
    } catch (error) {
      ignoreError(error);
      if (guarded !== undefined) return { endpoint: guarded };
      return { endpoint: undefined, reason: `no node can serve: ${reasons.join("; ")}` };
    }
  }

  /** Asks the node at `endpoint` whether it can serve, unless it has yet to answer that. */
  #probe(endpoint: URL, path: string): Promise<Verdict> {
    const href = `${endpoint.origin}${path}`;
    return this.#probes.getOrInsertComputed(href, () =>
      this.#ask(endpoint, path).finally(() => this.#probes.delete(href)),
    );
  }

  async #ask(endpoint: URL, path: string): Promise<Verdict> {
    try {
      const times = { timeoutMs: probeTimeoutMs, wholeMs: probeWholeMs };
      const call = { endpoint, method: "GET", path, lane: "probe", ...times } as const;
      const { status } = await this.#transport.exchange(call);
      if (status !== 200) return { reason: `answered ${status}`, status };
      // Also if no search waits for it any longer.
      if (path === probePaths.ready) this.current ??= endpoint;
      return "serves";
    } catch (error) {
      if (error instanceof ExchangeError) return { reason: error.message };
      throw error;
    }
  }
}

/** Whether a node can serve, and if not, why. */
type Verdict = "serves" | { readonly reason: string; readonly status?: number };
