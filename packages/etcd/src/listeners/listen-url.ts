import { once } from "node:events";
import { lstat, rm } from "node:fs/promises";
import { connect, type Server } from "node:net";
import { RaftError, shown } from "@quorate/core";
import { type Address, formatAddress, parseAddress } from "@quorate/node";

/** Where a listener listens. */
export interface ListenUrl {
  readonly scheme: string;
  readonly isSecure: boolean;
  /** An address, or the path of a socket. */
  readonly at: Address | string;
}

/** Parses a URL to listen at. Throws `invalid_options`. */
export function parseListenUrl(url: string): ListenUrl {
  const [, scheme = "http", rest = ""] = /^(?:(\w+):\/\/)?(.*)$/s.exec(url) ?? [];
  const isSecure = scheme.endsWith("s");
  if (/^https?$/.test(scheme)) {
    return { scheme, isSecure, at: parseAddress(rest.replace(/\/$/, "")) };
  }
  if (/^unixs?$/.test(scheme) && rest !== "") return { scheme, isSecure, at: rest };
  const message = `cannot listen at ${shown(url)}: give http://HOST:PORT, https://HOST:PORT or unix://PATH`;
  throw new RaftError("invalid_options", message);
}

/** Makes `server` listen, and returns its URL. Rejects with the error of the system. */
export async function listenAt(server: Server, { scheme, at }: ListenUrl): Promise<string> {
  if (typeof at === "string") {
    if (await isAbandoned(at)) await rm(at, { force: true });
    await once(server.listen({ path: at }), "listening");
    return `${scheme}://${at}`;
  }
  // The resolver may give `::1` first, where most clients do not look.
  const host = at.host.toLowerCase() === "localhost" ? "127.0.0.1" : at.host;
  // A worker of `cluster` would otherwise share the port with the other members.
  await once(server.listen({ host, port: at.port, exclusive: true }), "listening");
  const bound = server.address();
  const port = typeof bound === "object" && bound !== null ? bound.port : at.port;
  return `${scheme}://${formatAddress({ host: at.host, port })}`;
}

/** Whether `path` is the socket of a process that was killed. */
async function isAbandoned(path: string): Promise<boolean> {
  const file = await lstat(path).catch(() => undefined);
  if (file?.isSocket() !== true) return false;
  return new Promise((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(false);
    });
    socket.on("error", (error) => resolve("code" in error && error.code === "ECONNREFUSED"));
  });
}
