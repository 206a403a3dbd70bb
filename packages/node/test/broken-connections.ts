// Servers on the loopback interface that play a proxy and a bucket up to some point, and then fail.
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import { onTestFinished } from "vitest";
import type { Proxies } from "../src/backup/proxies.ts";
import type { Certified } from "./certificates.ts";

/** What a server does next with a connection: a TLS handshake, waiting for data, or sending a text. */
type Step = "handshake" | "read" | { readonly text: string };

/** How a client reaches a bucket, and what the server does before the request for the bucket arrives. */
interface Route {
  readonly bucket: "http" | "https";
  readonly proxy?: "http" | "https";
  readonly steps: readonly Step[];
}

/** One server, and how to reach it. */
export interface BrokenServer {
  readonly name: string;
  readonly endpoint: string;
  readonly proxies: Proxies;
  /** Whether a connection has come as far as the failure. */
  wasReached: boolean;
}

const tunnel: readonly Step[] = ["read", { text: "HTTP/1.1 200 OK\r\n\r\n" }, "handshake"];

const routes: readonly Route[] = [
  { bucket: "http", steps: [] },
  { bucket: "https", steps: ["handshake"] },
  { bucket: "http", proxy: "http", steps: [] },
  { bucket: "https", proxy: "http", steps: tunnel },
  { bucket: "https", proxy: "https", steps: ["handshake", ...tunnel] },
];

/** The last words of a server, to a request for a tunnel or for a bucket. */
const lastWords = [
  "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n",
  "HTTP/1.1 407 Proxy Authentication Required\r\nContent-Length: 900\r\n\r\n<html>",
  "HTTP/1.1 200 OK\r\nContent-Length: 900\r\n\r\n<ListBucketResult>",
  "HTTP/1.1 200 O",
  "SSH-2.0\r\n\r\n",
];

const endings: Readonly<Record<string, (socket: Socket) => unknown>> = {
  reset: (socket) => socket.resetAndDestroy(),
  close: (socket) => socket.end(),
  silence: () => {},
};

/** Starts a server for each ending at each point of each route. */
export function startBrokenServers(certified: Certified): Promise<BrokenServer[]> {
  const context = createSecureContext(certified);
  return Promise.all(
    routes.flatMap((route) =>
      scriptsOf(route).flatMap((script) =>
        Object.keys(endings).map((ending) => start(route, script, ending, context)),
      ),
    ),
  );
}

/** Every beginning of the route's steps, and each of the last words after each request. */
function scriptsOf(route: Route): (readonly Step[])[] {
  const steps: readonly Step[] = [...route.steps, "read"];
  const beginnings = [...steps.map((_, count) => steps.slice(0, count)), steps];
  const requests = beginnings.filter((script) => script.at(-1) === "read");
  const answers = requests.flatMap((script) => lastWords.map((text) => [...script, { text }]));
  return [...beginnings, ...answers];
}

async function start(
  { bucket, proxy }: Route,
  script: readonly Step[],
  ending: string,
  secureContext: SecureContext,
): Promise<BrokenServer> {
  const sockets: Socket[] = [];
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.push(socket.on("error", () => {}));
    // A client may give up at any point.
    fail(socket).catch(() => {});
  });
  async function fail(socket: Socket): Promise<void> {
    await play(script, socket, secureContext);
    broken.wasReached = true;
    // A reset would discard the last words, if the client had not read them yet.
    await sleep(500);
    endings[ending]?.(socket);
  }
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const broken: BrokenServer = {
    name: JSON.stringify({ bucket, proxy, script, ending }),
    endpoint: `${bucket}://${address}`,
    proxies: proxy ? { [bucket]: { [`${bucket}_proxy`]: `${proxy}://${address}` } } : {},
    wasReached: false,
  };
  return broken;
}

async function play(
  script: readonly Step[],
  socket: Socket,
  secureContext: SecureContext,
): Promise<void> {
  let stream = socket;
  for (const step of script) {
    if (step === "handshake") {
      stream = new TLSSocket(stream, { isServer: true, secureContext }).on("error", () => {});
      await once(stream, "secure");
    } else if (step === "read") {
      await once(stream, "readable");
      stream.read();
    } else await new Promise((resolve) => stream.write(step.text, resolve));
  }
}
