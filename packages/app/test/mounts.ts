import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { Dashboard } from "@quorate/server";
import { onTestFinished } from "vitest";
import { smallBuffers } from "../../node/test/small-buffers.ts";
import { type MemberStore, openStore } from "../src/open-store.ts";

/** A store in memory, for the running test. */
export async function memoryStore(): Promise<MemberStore> {
  const store = await openStore({ inMemory: true, ...smallBuffers });
  onTestFinished(() => store.close());
  return store;
}

/** An application's login: the cookie `may` says what its sender may do. */
export function byCookie({ headers }: Request | IncomingMessage): "none" | "read" | "change" {
  const cookie = String(headers instanceof Headers ? headers.get("cookie") : headers.cookie);
  return cookie.includes("may=change") ? "change" : cookie.includes("may=read") ? "read" : "none";
}

/** A server for the running test. */
export async function listening(
  listener: RequestListener,
): Promise<{ server: Server; url: string }> {
  // A starved server would otherwise close an idle connection on which the next request has arrived.
  const server = createServer({ keepAliveTimeout: 0 }, listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Sends a request below a mount, for somebody who `may` do that. With a body, it is a POST. */
export type Ask = (
  path: string,
  may?: string,
  body?: object,
  headers?: object,
) => Promise<Response>;

/** Asks the page at `url`: over the network, or by calling `page`. */
export function askerOf(url: string, page?: Dashboard): Ask {
  return (path, may = "", body, more) => {
    const post = body && { method: "POST", body: JSON.stringify(body) };
    const headers = { cookie: `may=${may}`, "content-type": "application/json", ...more };
    return (page?.fetch ?? fetch)(new Request(url + path, { ...post, headers }));
  };
}

/** The first update of a stream of the group. Ends the stream. */
export async function firstUpdate(response: Response): Promise<Record<string, unknown>> {
  let text = "";
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString();
    const [, json] = /^data: (.*)\n/m.exec(text) ?? [];
    if (json !== undefined) return JSON.parse(json) as Record<string, unknown>;
  }
  throw new Error(`no update in ${text}`);
}
