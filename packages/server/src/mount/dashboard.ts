import { RaftError, shown } from "@quorate/core";
import { warnThrough } from "@quorate/node";
import type { Untyped } from "@quorate/store";
import { type NodeRequest, type NodeResponse, serveNode, serveWeb } from "./frameworks.ts";
import { Mount } from "./mount.ts";
import { MountedStore, type StoreSource } from "./source.ts";
import type { Host } from "./visit.ts";

/** The options of `createDashboard`. */
export interface DashboardOptions {
  /**
   * What the sender of `request` may do: nothing, see the group and all its keys, or also change them. It is
   * asked for every request but the readiness check, and gets the request as your framework made it.
   *
   * @default nobody may see anything
   */
  readonly access?:
    | ((request: Untyped) => "none" | "read" | "change" | PromiseLike<"none" | "read" | "change">)
    | undefined;
  /**
   * Told if `access` throws, if the store cannot be opened, and of unexpected errors.
   *
   * @default they are printed on standard error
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
   * What `readyz` answers: whether the store is open, and its group serves reads and writes; or whether the
   * host is open, and hears a majority of some group.
   */
  readonly isReady: () => Promise<boolean>;
}

/**
 * The dashboard of a store or a host, to mount under any path. Below that, `readyz` answers 200 or 503 to
 * anybody. A function such as `defaultStore` is called at the first request. Throws `invalid_options`.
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
  const host: Host = (visit) => mount.answer(visit);
  const handle = (request: NodeRequest, response: NodeResponse): Promise<void> =>
    serveNode(host, request, response).catch(warn);
  return Object.assign(handle, {
    fetch: (request: Request) => serveWeb(host, request),
    isReady: () => mounted.isReady(false),
  });
}

function checkOptions(options: DashboardOptions): void {
  if (typeof options !== "object" || options === null) {
    throw invalid(`options must be an object, such as { access }: got ${shown(options)}`);
  }
  const unknown = Object.keys(options).find((name) => name !== "access" && name !== "onError");
  if (unknown !== undefined) {
    throw invalid(`unknown option ${shown(unknown)}: there are access, onError`);
  }
  const { access } = options;
  if (access !== undefined && typeof access !== "function") {
    throw invalid(`access must be a function of the request: got ${shown(access)}`);
  }
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_options", message);
}
