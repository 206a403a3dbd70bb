import assert from "node:assert/strict";
import { once } from "node:events";
import type { RequestListener, ServerResponse } from "node:http";
import { at } from "@quorate/scripts/at";
import { reasonOf } from "../peers/peer-figures.ts";
import type { Task } from "../task-process.ts";

/** The limiters. The task `serve` is given the place of one in this list. */
export const limiterNames = ["redis", "exact", "tolerant"] as const;

/** The name of a limiter. */
export type LimiterName = (typeof limiterNames)[number];

/** Counts a request of the visitor `key`. */
export type Limiter = (
  key: string,
  limit: number,
  windowMs: number,
) => Promise<{ readonly allowed: boolean }>;

/** The option `tolerance` of the tolerant limiter. */
export const tolerance = 0.1;

/** Each part has new processes and is over sooner, so no system deletes keys in the turn of another. */
const windowMs = 15 * 60_000;

/**
 * The task that gives this instance's HTTP server one of `limiters` and a limit, and answers with its port.
 * The path of a request names the visitor. A response has a 1 if the limiter has answered at once, or a 0,
 * then a space, the milliseconds of the limiter, and a semicolon. The server runs until `signal` aborts, or
 * until SIGTERM, at which it closes and then ends the process.
 */
export function serveTask(
  limiters: Partial<Record<LimiterName, Limiter>>,
  signal?: AbortSignal,
): Task {
  let limiter: Limiter | undefined;
  let limit = 0;
  let port: number | undefined;
  const respond = async (key: string, response: ServerResponse): Promise<void> => {
    assert(limiter !== undefined, "this instance has the limiter");
    let isAtOnce = true;
    // A tick that a microtask has queued runs after all microtasks, and before any other event. An
    // immediate would be too late, since a reply from a socket or a thread can come before it.
    void Promise.resolve().then(() => process.nextTick(() => (isAtOnce = false)));
    const startMs = performance.now();
    try {
      response.statusCode = (await limiter(key, limit, windowMs)).allowed ? 200 : 429;
      response.end(`${Number(isAtOnce)} ${performance.now() - startMs};`);
    } catch (error) {
      response.statusCode = 500;
      response.end(`${reasonOf(error)};`);
    }
  };
  return async (place = 0, newLimit = 1) => {
    [limiter, limit] = [limiters[at(limiterNames, place)], newLimit];
    port ??= await listen(({ url = "" }, response) => void respond(url, response), signal);
    return [port];
  };
}

async function listen(
  onRequest: RequestListener,
  signal: AbortSignal | undefined,
): Promise<number> {
  // Another benchmark measures the memory of these instances, so the module is loaded only here.
  const { createServer } = await import("node:http");
  // The visitors close their connections after each turn, and must not find one closed before.
  const server = createServer({ keepAliveTimeout: 0 }, onRequest);
  await once(server.listen({ port: 0, host: "127.0.0.1", signal }), "listening");
  // oxlint-disable-next-line unicorn/no-process-exit -- this is how applications end in a deploy
  const shutDown = (): void => void server.close(() => process.exit());
  process.on("SIGTERM", shutDown);
  signal?.addEventListener("abort", () => process.off("SIGTERM", shutDown));
  const address = server.address();
  assert(typeof address === "object" && address !== null, "the server has a port");
  return address.port;
}
