import type { IncomingMessage } from "node:http";
import { type LogIndex, shown } from "@quorate/core";
import type { ReadOptions } from "@quorate/runtime";
import { batchPath } from "./batch.ts";
import { coordinationIn, type CoordinationResource } from "./coordination.ts";
import { ApiError } from "./error.ts";

/** An HTTP resource that belongs to the store. */
export type StoreResource =
  | CoordinationResource
  /** One key; `key` is still percent-encoded. */
  | { readonly kind: "key"; readonly key: string }
  | { readonly kind: "keys" | "transaction" | "watch" | "leases" | "history" }
  | { readonly kind: "increment" | "expire" }
  /** One lease; `id` is not checked yet. */
  | { readonly kind: "lease" | "renewal"; readonly id: string };

/** The resource that a request path names. */
export type Resource =
  | StoreResource
  | { readonly kind: "status" }
  /** A file of the dashboard, by its path from the page; there may be no such file. */
  | { readonly kind: "page"; readonly file: string }
  /** The stream of what all members are doing. */
  | { readonly kind: "group" }
  | { readonly kind: "health" }
  | { readonly kind: "readiness" }
  /** The metrics for Prometheus. */
  | { readonly kind: "metrics" }
  /** The members of the group. */
  | { readonly kind: "members" }
  /** The leader of the group. */
  | { readonly kind: "leader" }
  /** The latest snapshot of this node. */
  | { readonly kind: "snapshot" }
  /** The recent inputs of this node's core. */
  | { readonly kind: "flight-record" }
  /** A token for a user of the store. */
  | { readonly kind: "login" }
  /** All sessions; used to open another one. */
  | { readonly kind: "sessions" }
  /** One session. */
  | { readonly kind: "session"; readonly session: LogIndex };

/** The longest timeout for a request about a key, in milliseconds. */
export const timeoutMsMax = 60_000;

/** The longest timeout for a request about members, leadership or snapshots, in milliseconds. */
export const adminTimeoutMsMax = 3_600_000;

/** With this header, a request asks for `102 Processing` whenever it outlasts its timeout and goes on. */
export const interimHeader = "x-quorate-interim";

/** The methods that each kind of resource supports, in the order in which `allow` lists them. */
export const methods: Record<Resource["kind"], readonly string[]> = {
  key: ["GET", "HEAD", "PUT", "DELETE"],
  keys: ["GET", "HEAD", "DELETE"],
  transaction: ["POST"],
  increment: ["POST"],
  expire: ["POST"],
  watch: ["GET", "HEAD", "POST"],
  leases: ["GET", "HEAD", "POST"],
  lease: ["GET", "HEAD", "DELETE"],
  renewal: ["PUT"],
  history: ["GET", "HEAD", "PUT", "DELETE"],
  list: ["GET", "HEAD"],
  "job-action": ["POST"],
  status: ["GET", "HEAD"],
  page: ["GET", "HEAD"],
  group: ["GET", "HEAD"],
  health: ["GET", "HEAD"],
  readiness: ["GET", "HEAD"],
  metrics: ["GET", "HEAD"],
  members: ["GET", "HEAD", "POST"],
  leader: ["POST", "DELETE"],
  snapshot: ["GET", "HEAD", "POST"],
  "flight-record": ["GET", "HEAD", "POST"],
  login: ["GET", "HEAD"],
  sessions: ["POST"],
  session: ["DELETE"],
};

/**
 * The method of `request`. `HEAD` counts as `GET`: it has the same answer, whose body is not sent (RFC 9110,
 * 9.3.2).
 */
export function methodOf({ method = "" }: Pick<IncomingMessage, "method">): string {
  return method === "HEAD" ? "GET" : method;
}

/** Whether `request` itself changes nothing. Each request of a batch is looked at by itself. */
export function onlyReads(request: IncomingMessage): boolean {
  const method = methodOf(request);
  if (method !== "POST") return method === "GET";
  return [batchPath, "/v1/watch"].includes(splitTarget(request.url ?? "").path);
}

/** The path and the query of a request target, which may be in absolute form (RFC 9112, 3.2.2). */
export function splitTarget(target: string): { readonly path: string; readonly query: string } {
  const origin = target.startsWith("/") ? target : target.replace(/^https?:\/\/[^/?]*/i, "");
  const mark = origin.indexOf("?");
  return mark < 0
    ? { path: origin, query: "" }
    : { path: origin.slice(0, mark), query: origin.slice(mark + 1) };
}

const fixedPaths = new Map<string, Resource>([
  ["/v1/kv", { kind: "keys" }],
  ["/v1/transaction", { kind: "transaction" }],
  ["/v1/increment", { kind: "increment" }],
  ["/v1/expire", { kind: "expire" }],
  ["/v1/watch", { kind: "watch" }],
  ["/v1/leases", { kind: "leases" }],
  ["/v1/history", { kind: "history" }],
  ["/v1/status", { kind: "status" }],
  ["/v1/group", { kind: "group" }],
  ["/v1/members", { kind: "members" }],
  ["/v1/leader", { kind: "leader" }],
  ["/v1/snapshot", { kind: "snapshot" }],
  ["/v1/flight-record", { kind: "flight-record" }],
  ["/v1/login", { kind: "login" }],
  ["/v1/sessions", { kind: "sessions" }],
  ["/healthz", { kind: "health" }],
  ["/metrics", { kind: "metrics" }],
  ["/readyz", { kind: "readiness" }],
  ["/", { kind: "page", file: "index.html" }],
]);

/** The resource that `path` names; undefined if there is none. */
export function resourceOf(path: string): Resource | undefined {
  if (path.startsWith(keyPrefix)) return { kind: "key", key: path.slice(keyPrefix.length) };
  if (path.startsWith("/assets/")) return { kind: "page", file: path.slice(1) };
  return fixedPaths.get(path) ?? sessionIn(path) ?? leaseIn(path) ?? coordinationIn(path);
}

const keyPrefix = "/v1/kv/";

function leaseIn(path: string): Resource | undefined {
  const [, id, renewal] = /^\/v1\/leases\/([^/]+)(\/renewal)?$/.exec(path) ?? [];
  return id === undefined ? undefined : { kind: renewal === undefined ? "lease" : "renewal", id };
}

function sessionIn(path: string): Resource | undefined {
  const [, digits] = /^\/v1\/sessions\/([1-9]\d{0,13})$/.exec(path) ?? [];
  return digits === undefined ? undefined : { kind: "session", session: Number(digits) };
}

/** Parses the options in the query of a read. Throws `invalid_argument` for any other parameter. */
export function readOptionsOf(
  query: string,
): Pick<ReadOptions, "consistency" | "stalenessMsMax" | "atLeast"> {
  const parameters = new URLSearchParams(query);
  const stalenessMsMax = numberOf(parameters, "stalenessMsMax");
  const atLeast = numberOf(parameters, "atLeast");
  for (const name of ["stalenessMsMax", "atLeast"]) parameters.delete(name);
  return { consistency: consistencyOf(parameters), stalenessMsMax, atLeast };
}

/** The consistency in `parameters`, which may have no others. Throws `invalid_argument` for anything else. */
export function consistencyOf(parameters: URLSearchParams): Consistency {
  const consistency = parameters.get("consistency") ?? "linearizable";
  parameters.delete("consistency");
  refuseParameters(parameters);
  if (isConsistency(consistency)) return consistency;
  throw new ApiError(
    "invalid_argument",
    `consistency is ${shown(consistency)}, must be one of ${consistencies.join(", ")}`,
  );
}

/** The possible consistencies of a read. */
export const consistencies = ["linearizable", "lease", "local"] as const;

/** One of `consistencies`. */
export type Consistency = (typeof consistencies)[number];

function isConsistency(text: string): text is Consistency {
  return consistencies.some((each) => each === text);
}

/** The integer value of parameter `name`, if it is given. */
function numberOf(parameters: URLSearchParams, name: string): number | undefined {
  const text = parameters.get(name);
  if (text === null) return undefined;
  const value = /^\d{1,16}$/.test(text) ? Number(text) : -1;
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw new ApiError(
    "invalid_argument",
    `${name} is ${shown(text)}, must be an integer of at least 0`,
  );
}

/**
 * Returns the log index that a request for the status asks about, or undefined if it names none.
 * Throws `invalid_argument` for any other parameter.
 */
export function statusIndexOf(query: string): LogIndex | undefined {
  const parameters = new URLSearchParams(query);
  const index = numberOf(parameters, "index");
  parameters.delete("index");
  refuseParameters(parameters);
  if (index === 0) throw new ApiError("invalid_argument", "index is 0, must be at least 1");
  return index;
}

/** Throws `invalid_argument` if a request that takes no query has one. */
export function refuseQuery(query: string): void {
  refuseParameters(new URLSearchParams(query));
}

function refuseParameters(parameters: URLSearchParams): void {
  const [name] = parameters.keys();
  if (name !== undefined) {
    throw new ApiError("invalid_argument", `unknown parameter ${shown(name)}`);
  }
}

/**
 * The timeout of the request, in milliseconds: the value of `x-quorate-timeout-ms`, 1 to `mostMs`, or
 * undefined if there is none. Throws `invalid_argument` for anything else.
 */
export function timeoutMsOf(
  request: Pick<IncomingMessage, "headers">,
  mostMs: number,
): number | undefined {
  const text = request.headers["x-quorate-timeout-ms"];
  if (text === undefined) return undefined;
  const timeoutMs = typeof text === "string" && /^\d{1,9}$/.test(text) ? Number(text) : 0;
  if (timeoutMs >= 1 && timeoutMs <= mostMs) return timeoutMs;
  throw new ApiError(
    "invalid_argument",
    `x-quorate-timeout-ms is ${shown(String(text))}, must be an integer from 1 to ${mostMs}`,
  );
}
