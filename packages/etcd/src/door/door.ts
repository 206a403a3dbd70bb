import { once } from "node:events";
import { createServer, type ServerHttp2Session } from "node:http2";
import type { EtcdServerOptions } from "../api/options.ts";
import type { Calls } from "../calls/calls.ts";
import { serveGrpc } from "../grpc/stream.ts";

/** The listeners of a server. */
export interface Door {
  readonly urls: readonly string[];
  readonly metricsUrls: readonly string[];
  close(): Promise<void>;
}

/** Starts to listen. */
export async function openDoor(calls: Calls, options: EtcdServerOptions): Promise<Door> {
  const [given = "http://127.0.0.1:2379"] = [options.listen ?? []].flat();
  const url = new URL(given.includes("://") ? given : `http://${given}`);
  const sessions = new Set<ServerHttp2Session>();
  const server = createServer({ maxSessionMemory: 4096 }).on("session", (session) => {
    const client = { commonName: undefined, account: calls.newAccount() };
    sessions.add(session.on("close", () => sessions.delete(session)));
    session.on("stream", (stream, headers) => {
      stream.on("error", () => {});
      serveGrpc(calls, client, stream, headers);
    });
  });
  await once(server.listen(Number(url.port), url.hostname), "listening");
  const address = server.address();
  if (typeof address === "object") url.port = String(address?.port);
  return {
    urls: [url.origin],
    metricsUrls: [],
    async close() {
      server.close();
      await calls.close();
      const timer = setTimeout(() => sessions.forEach((session) => session.destroy()), 500);
      await Promise.all(
        [...sessions].map(
          (session) => new Promise((resolve) => session.once("close", resolve).close()),
        ),
      );
      clearTimeout(timer);
    },
  };
}
