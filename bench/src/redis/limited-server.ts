import { once } from "node:events";
import type { RequestListener, ServerResponse } from "node:http";
import { assert, at } from "@quorate/core";
import { reasonOf } from "../peers/peer-figures.ts";
import type { Task } from "../store/tasks.ts";

/** The limiters. The task `serve` is given the place of one in this list. */
export const limiterNames = ["none", "redis", "exact", "tolerant"] as const;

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

/** No window ends during a run, so no system deletes keys in the turn of another. */
const windowMs = 3_600_000;

/**
 * The task that gives this instance's HTTP server one of `limiters` and a limit, and answers with its port.
 * The path of a request names the visitor. A response has the milliseconds of the limiter, and a semicolon.
 * The server runs until `signal` aborts.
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
    const startMs = performance.now();
    try {
      response.statusCode = (await limiter(key, limit, windowMs)).allowed ? 200 : 429;
      response.end(`${performance.now() - startMs};`);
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
  // Other benchmarks weigh these instances and time their start, so the module is loaded only here.
  const { createServer } = await import("node:http");
  // The visitors close their connections after each turn, and must not find one closed before.
  const server = createServer({ keepAliveTimeout: 0 }, onRequest);
  await once(server.listen({ port: 0, host: "127.0.0.1", signal }), "listening");
  const address = server.address();
  assert(typeof address === "object" && address !== null, "the server has a port");
  return address.port;
}
