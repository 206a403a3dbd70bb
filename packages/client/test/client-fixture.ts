import { createServer, type RequestListener, type Server } from "node:http";
import { freeRange } from "@quorate/node";
import { expect } from "vitest";
import { createHttpServer } from "../../server/src/http/server.ts";
import { MemoryReplica } from "../../server/test/memory-replica.ts";
import { ApiError } from "../src/api/error.ts";
import { Client, type ClientOptions } from "../src/calls/client.ts";

const cleanUps: (() => Promise<void> | void)[] = [];

/** Ends all that a test has started. */
export async function cleanUp(): Promise<void> {
  for (const end of cleanUps.splice(0).reverse()) await end();
}

/** Lets `end` be called after the test, before what was started earlier is ended. */
export function atEnd(end: () => Promise<void> | void): void {
  cleanUps.push(end);
}

/** A client that is closed after the test. */
export function client(endpoints: readonly string[], options: Partial<ClientOptions> = {}): Client {
  const made = new Client({ endpoints, timeoutMs: 20_000, ...options });
  atEnd(() => made.close());
  return made;
}

/** A node over a replica in memory. */
export async function node(
  replica = new MemoryReplica(),
): Promise<{ replica: MemoryReplica; url: string }> {
  const server = createHttpServer(replica);
  const port = await server.listen("127.0.0.1", 0);
  atEnd(() => server.close());
  return { replica, url: `http://127.0.0.1:${port}` };
}

/** A server that is none of ours. */
export async function stranger(listener: RequestListener): Promise<string> {
  const server: Server = createServer(listener);
  const port = await new Promise<number>((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const address = server.address();
      resolve(typeof address === "object" && address !== null ? address.port : 0);
    });
  });
  atEnd(
    () =>
      new Promise<void>((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  );
  return `http://127.0.0.1:${port}`;
}

/** A port that nothing listens on. */
export async function deadEnd(): Promise<string> {
  return `http://127.0.0.1:${await freeRange(1)}`;
}

/** What `call` was rejected with. */
export async function failure(call: Promise<unknown>): Promise<ApiError> {
  const error = await call.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(ApiError);
  return error as ApiError;
}
