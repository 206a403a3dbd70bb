import { siteNameIn } from "@quorate/node";
import { Code, EtcdError } from "../api/errors.ts";
import type { EtcdServerOptions } from "../api/options.ts";
import { clusterVersion, etcdVersion } from "../api/version.ts";
import type { Calls } from "../calls/calls.ts";
import { headerOf } from "../calls/metadata.ts";
import type { Method } from "../calls/methods.ts";
import { pageOf, serveJson } from "./call.ts";
import { type CheckedNode, healthPages, type PageMaker, shared } from "./health.ts";
import { arrival, type GatewayRequest, type Page, show } from "./request.ts";
import { routesOf } from "./routes.ts";

/** What a gateway is made with. */
export interface GatewayOptions extends Pick<EtcdServerOptions, "origins" | "hostNames"> {
  /** The text of `/metrics`. */
  readonly metrics: () => Promise<string>;
}

const versions = { etcdserver: etcdVersion, etcdcluster: clusterVersion, storage: clusterVersion };

/**
 * The answer to a client whose account is overdrawn. It has no body, because a body would also have
 * to wait for that client to read it.
 */
const overdrawn: Page = { status: 429, text: "" };

/** What a visit counts besides its headers while its page is made, which outlasts a client that gives up. */
const visitOverheadBytes = 4096;

/** Answers all that is not gRPC. */
export class Gateway {
  readonly #node: CheckedNode;
  readonly #calls: Calls;
  readonly #options: GatewayOptions;
  readonly #routes: ReadonlyMap<string, Method>;
  readonly #pages: ReadonlyMap<string, PageMaker>;

  constructor(node: CheckedNode, calls: Calls, options: GatewayOptions) {
    this.#node = node;
    this.#calls = calls;
    this.#options = options;
    this.#routes = routesOf(calls.methods.values());
    const metrics = shared(options.metrics);
    this.#pages = new Map<string, PageMaker>([
      ...healthPages(node),
      [
        "/version",
        () => ({ status: 200, type: "application/json", text: JSON.stringify(versions) }),
      ],
      [
        "/metrics",
        async () => ({
          status: 200,
          type: "text/plain; version=0.0.4",
          text: await metrics(),
        }),
      ],
    ]);
  }

  /** Answers `visit`. Unless it `mayCall`, there are only pages. */
  serve(visit: GatewayRequest, mayCall: boolean): void {
    const { method, target } = visit;
    if (visit.client.account.isOverdrawn) return show(visit, overdrawn);
    const origin = headerOf(visit.headers, "origin");
    // Without a check of the origin, any web page could post to a port that only this machine can reach.
    if (origin !== undefined && !isAmong(this.#options.origins, origin)) {
      const text = `web pages may not call this server: allow their origin ${by("--cors", "origins")}\n`;
      return show(visit, { status: 403, text });
    }
    const headers = origin === undefined ? {} : corsOf(origin);
    const answer = (page: Page): void =>
      show(visit, { ...page, headers: { ...headers, ...page.headers } });
    if (method === "OPTIONS") return answer({ status: 200, text: "" });
    const [path = ""] = target.replace(/^\/v3beta\//, "/v3/").split("?", 1);
    if (mayCall && path.startsWith("/v3/")) {
      const called = this.#routes.get(path);
      const refusal = this.#misdirection(visit);
      if (refusal !== undefined) answer(refusal);
      else if (called === undefined) answer(pageOf(new EtcdError(Code.notFound, "Not Found")));
      else if (method === "POST") serveJson(this.#calls, called, visit, headers);
      else answer(pageOf(new EtcdError(Code.unimplemented, "Method Not Allowed")));
    } else void this.#servePage(visit, path, answer);
  }

  async #servePage(
    visit: GatewayRequest,
    path: string,
    answer: (page: Page) => void,
  ): Promise<void> {
    const { method, target, headers, channel, client } = visit;
    const { account } = client;
    const bytes = visitOverheadBytes + JSON.stringify(headers).length + target.length;
    account.add(bytes);
    channel.setBusy(true);
    // With its own bytes, or a client could begin anew with each connection.
    const isWanted =
      !account.isOverdrawn && (await arrival(channel, this.#calls.limits.handshakeMs));
    const page = isWanted ? await this.#page(method, path, target.slice(path.length)) : overdrawn;
    channel.setBusy(false);
    account.add(-bytes);
    answer(account.isOverdrawn ? overdrawn : page);
  }

  async #page(method: string, path: string, query: string): Promise<Page> {
    const make = this.#pages.get(path);
    if (make === undefined) return { status: 404, text: "404 page not found\n" };
    if (method !== "GET" && method !== "HEAD") {
      return { status: 405, text: "Method Not Allowed\n", headers: { allow: "GET" } };
    }
    try {
      return await make(new URLSearchParams(query));
    } catch (error) {
      this.#calls.onError(error);
      return { status: 500, text: "Internal Server Error\n" };
    }
  }

  /** Refuses a call to an unprotected port of this machine under a name that may be a website's. */
  #misdirection({ client, host }: GatewayRequest): Page | undefined {
    if (!client.isPlainLoopback || this.#node.store.admin.access.isEnabled) return undefined;
    const name = siteNameIn(host);
    if (name === undefined || isAmong(this.#options.hostNames, name)) return undefined;
    const text =
      "without TLS or users, address this server as localhost or by its IP address, or " +
      `allow the name ${name} ${by("--host-whitelist", "hostNames")}\n`;
    return { status: 421, text };
  }
}

/** Names a setting for both ways to start a server that has it. */
function by(flag: string, option: keyof GatewayOptions): string {
  return `with ${flag} of quorate etcd, or ${option} of createEtcdServer`;
}

function isAmong(allowed: readonly string[] | undefined, name: string): boolean {
  return allowed?.some((each) => each === "*" || each.toLowerCase() === name) === true;
}

function corsOf(origin: string): Record<string, string> {
  return {
    "access-control-allow-origin": origin.slice(0, 1024),
    "access-control-allow-methods": "POST, GET, OPTIONS",
    "access-control-allow-headers": "accept, content-type, authorization",
    vary: "origin",
  };
}
