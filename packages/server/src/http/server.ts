import { isOn, RaftError, withNumbers } from "@quorate/core";
import { BaseHttpServer, type HttpServer } from "./base-server.ts";
import type { KvReplica } from "./kv-calls.ts";
import type { HttpServerOptions } from "./options.ts";
import { loadPageFiles } from "../page/files.ts";
import { HttpPage } from "./page.ts";
import type { EarlyMetrics } from "./readiness.ts";
import { Service } from "./service.ts";

/**
 * Creates the HTTP interface of `replica`. It does not listen yet. Throws `invalid_options` for unusable
 * certificates or tokens.
 *
 * `replica` is `store.replica`, and the option `store` is `store.raw`. Without that option,
 * the server can only put, get and delete single keys. Close the server before the store.
 */
export function createHttpServer(replica: KvReplica, options: HttpServerOptions = {}): HttpServer {
  if (typeof replica?.status !== "function") {
    throw new RaftError(
      "invalid_argument",
      "a server needs a replica: await startReplica(…) first",
    );
  }
  const server = createInstanceHttpServer(options, () => undefined);
  server.attach(replica);
  return server;
}

/** The options that no server uses before it has a replica. */
type MemberOptions = Pick<HttpServerOptions, "store" | "overview" | "openSnapshot">;

/** The HTTP interface of an instance, which listens before there is a replica. */
export interface InstanceHttpServer extends HttpServer, Pick<BaseHttpServer, "serve" | "accept"> {
  /** Gives it the replica, once, with the options that did not exist before. `status` needs that. */
  attach(replica: KvReplica, options?: MemberOptions): void;
}

/**
 * Creates one. It serves no data as long as `waitsFor` says what the instance needs in order to join its
 * group. Until it has a replica, `earlyMetrics` takes the place of the option `metrics`. Throws as
 * `createHttpServer` does.
 */
export function createInstanceHttpServer(
  given: HttpServerOptions,
  waitsFor: () => string | undefined,
  earlyMetrics?: EarlyMetrics,
): InstanceHttpServer {
  const options = withNumbers(given);
  const page = isOn("dashboard", options.dashboard ?? true)
    ? new HttpPage(() => loadPageFiles("here"))
    : undefined;
  const server = new BaseHttpServer(options, { waitsFor, earlyMetrics, page });
  const attach: InstanceHttpServer["attach"] = (replica, added) =>
    server.startService((deps) => new Service(replica, { ...options, ...added }, deps, page));
  return Object.assign(server, { attach });
}
