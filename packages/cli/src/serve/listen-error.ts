import { formatAddress } from "@quorate/node";
import { CommandError } from "../shell/exit-status.ts";

/** The URLs at which to serve etcd's API, by the flag that gives them. */
export type UrlsByFlag = Readonly<Record<string, readonly string[]>>;

/** What Node.js says about a place at which it could not listen. A socket file has no real port. */
interface ListenFailure extends Error {
  readonly code?: string;
  readonly address?: string;
  readonly port?: number;
  /** Instead of an address: the name that could not be looked up. */
  readonly hostname?: string;
}

/** The error to show if one of `urls` cannot be listened at. Any other `error` is returned unchanged. */
export function etcdListenError(error: unknown, urls: UrlsByFlag): unknown {
  if (!isListenFailure(error)) return error;
  const { code, hostname = "", address: host = hostname, port = 0 } = error;
  const where = port > 0 ? formatAddress({ host, port }) : host;
  const gives = (url: string): boolean =>
    port > 0 ? url.endsWith(`:${port}`) : url.includes(host);
  const all = Object.keys(urls);
  const blamed = all.filter((flag) => urls[flag]?.some(gives));
  const start = `${(blamed.length > 0 ? blamed : all).join(" or ")}: cannot listen on ${where}`;
  if (code !== "EADDRINUSE") return new CommandError(`${start}: ${error.message}`);
  const what = port > 0 ? "port" : "path";
  const advice = `If etcd or another node runs there, stop it, or choose another ${what}.`;
  return new CommandError(`${start}: the ${what} is in use\n${advice}`);
}

function isListenFailure(error: unknown): error is ListenFailure {
  if (!(error instanceof Error && "syscall" in error)) return false;
  return error.syscall === "listen" || error.syscall === "bind" || error.syscall === "getaddrinfo";
}
