import type { Untyped } from "@quorate/coordinate";
import { shown } from "@quorate/core";
import { warnThrough } from "@quorate/node";
import { refuse } from "@quorate/runtime";
import { type NodeRequest, type NodeResponse, serveNode, serveWeb } from "./frameworks.ts";
import { Mount } from "./mount.ts";
import { MountedStore, type StoreSource } from "./source.ts";
import type { VisitHandler } from "./visit.ts";

/** The options of `createDashboard`. */
export interface DashboardOptions {
  /**
   * Decides what the sender of `request` may do: nothing ("none"), see the group and all its keys ("read"),
   * or also change them ("change"). It is called for every request except the readiness check, and gets the
   * request as your framework made it. NestJS passes that of Express, or an `IncomingMessage` if it runs on
   * Fastify. If the function fails, the request gets the status 500.
   *
   * If the function declares no parameter, it is taken to check no login. The page then refuses a host name that
   * could be a website's, if the request has come to a loopback address or through `fetch`.
   *
   * If the store has users and roles, their rules apply as well, and the tabs Jobs, Locks and Keys ask for a
   * login. If the store is a client, the dashboard reaches the group with that client's token and user.
   *
   * @default nobody may see anything
   */
  readonly access?:
    | ((request: Untyped) => "none" | "read" | "change" | PromiseLike<"none" | "read" | "change">)
    | undefined;
  /**
   * Receives the error if `access` throws or the store cannot be opened, and any unexpected error.
   *
   * @default errors are printed on standard error
   */
  readonly onError?: ((error: Error) => unknown) | undefined;
}

/** The dashboard and a readiness check, for a path of an application's own server. */
export interface Dashboard {
  /** Answers a request of `node:http`, Express, Fastify or NestJS. Never rejects. */
  (request: NodeRequest, response: NodeResponse): Promise<void>;
  /** Answers a web `Request`, as a route handler of Next.js does. Never rejects. */
  readonly fetch: (request: Request) => Promise<Response>;
  /**
   * Resolves with what `readyz` reports. A store or a replica is ready if it is open and its group serves
   * reads and writes. A host is ready once its copies have caught up after its start, and from then on for as
   * long as it is open. It does not wait for copies that have failed, or lack a majority or a state machine.
   */
  readonly isReady: () => Promise<boolean>;
}

/**
 * Creates a request handler that serves the dashboard of a store, a host or a replica of `startReplica`, and
 * that you can mount under any path. Every path with `/readyz` that reaches the handler answers 200 or 503 to anybody,
 * and gives no reason. `store` may be a promise. If it is a function, such as `defaultStore`, it is
 * called at the first request. With `defaultStore`, the handler also follows each default store that is
 * opened later, and never opens a closed one again. Throws `invalid_options` if an argument is wrong.
 *
 * The charts of a replica begin at the first visit. A witness cannot show its group, and neither can a replica
 * with the option `companion`.
 *
 * The handler serves no snapshots, flight records or metrics. It refuses a browser's requests on
 * behalf of another origin, so a login by cookie needs no CSRF token. In Express, it also works after
 * `express.json()` and `compression()`. If a proxy renames the last segment of the path, link to the
 * page with a final slash. The page shows names, errors and values as text, and never as HTML.
 *
 * @example
 * ```ts
 * import { createServer, type IncomingMessage } from "node:http";
 * import { defaultStore } from "quorate";
 * import { createDashboard } from "quorate/server";
 *
 * declare function isAdmin(request: IncomingMessage): boolean; // your login
 *
 * const access = (request: IncomingMessage) => (isAdmin(request) ? "read" : "none");
 * createServer(createDashboard(defaultStore, { access })).listen(3000, "127.0.0.1");
 * ```
 */
export function createDashboard(store: StoreSource, options: DashboardOptions = {}): Dashboard {
  checkOptions(options);
  const warn = warnThrough(options.onError);
  const mounted = new MountedStore(store, warn);
  const mount = new Mount(mounted, options.access, warn);
  const handler: VisitHandler = (visit) => mount.answer(visit);
  const handle = (request: NodeRequest, response: NodeResponse): Promise<void> =>
    serveNode(handler, request, response).catch(warn);
  return Object.assign(handle, {
    fetch: (request: Request) => serveWeb(handler, request),
    isReady: () => mounted.isReady(false),
  });
}

function checkOptions(options: DashboardOptions): void {
  if (typeof options !== "object" || options === null) {
    refuse(`options must be an object, such as { access }: got ${shown(options)}`);
  }
  const unknown = Object.keys(options).find((name) => name !== "access" && name !== "onError");
  if (unknown !== undefined) {
    refuse(`unknown option ${shown(unknown)}: there are access, onError`);
  }
  const { access } = options;
  if (access !== undefined && typeof access !== "function") {
    refuse(`access must be a function of the request: got ${shown(access)}`);
  }
}
