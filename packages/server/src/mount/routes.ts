// What a request to a mounted page asks for. The path of the mount is unknown, and a proxy may have changed
// it, so only the end of a path counts.
import {
  adminTimeoutMsMax,
  jobActionPath,
  jobActions,
  listPaths,
  splitTarget,
} from "@quorate/client/internal";

/** A file of the page. */
export interface FileRoute {
  readonly kind: "file";
  readonly file: string;
  /** For the page itself without a final slash: the last segment of its path, where its files are. */
  readonly folder: string;
}

/** A resource of the HTTP interface. */
export interface CallRoute {
  readonly kind: "call";
  readonly path: string;
  readonly method: "GET" | "POST";
  /** How long to look for a node that answers, in milliseconds. */
  readonly timeoutMs: number;
}

/** What a request can ask for: a file, a resource of the HTTP interface, or the readiness check. */
export type Route = FileRoute | CallRoute | { readonly kind: "readiness" };

/** A read ends before the page gives up, so that it can show why it has failed. */
const read = { method: "GET", timeoutMs: 4000 } as const;

/** All that the page uses, besides single leases. */
const calls = new Map<string, Pick<CallRoute, "method" | "timeoutMs">>([
  ...["/v1/group", "/v1/kv", "/v1/watch", "/v1/login", ...Object.values(listPaths)].map(
    (path) => [path, read] as const,
  ),
  ...["/v1/transaction", "/v1/leader", ...jobActions.map(jobActionPath)].map(
    (path) => [path, { method: "POST", timeoutMs: 10_000 }] as const,
  ),
  ["/v1/members", { method: "POST", timeoutMs: adminTimeoutMsMax }],
]);

/** The route of a request for `target`, a path and a query. */
export function routeOf(target: string): Route {
  if (mayBeReadiness(target)) return { kind: "readiness" };
  const { path } = splitTarget(target);
  const [, file] = /\/(assets\/[\w.-]+\.(?:js|css|svg))$/.exec(path) ?? [];
  if (file !== undefined) return { kind: "file", file, folder: "" };
  const end = path.slice(Math.max(0, path.lastIndexOf("/v1/")));
  const call = /^\/v1\/leases\/\w+$/.test(end) ? read : calls.get(end);
  if (call !== undefined) return { kind: "call", path: end, ...call };
  return { kind: "file", file: "index.html", folder: path.slice(path.lastIndexOf("/") + 1) };
}

/**
 * An application leaves its login out of the route of the readiness check, and routers are lenient: Express
 * takes `/READYZ#/v1/kv` for `/readyz`. So nothing that any of them could take for it may lead to data.
 */
function mayBeReadiness(target: string): boolean {
  const [path = ""] = target.split("?", 1);
  const decoded = path.replaceAll(/%[0-7][\da-f]/gi, (escape) => decodeURIComponent(escape));
  return /[/\\]readyz/i.test(decoded);
}
