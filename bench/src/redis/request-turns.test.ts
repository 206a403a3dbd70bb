import { expect, onTestFinished, test, vi } from "vitest";
import { type Limiter, serveTask } from "./limited-server.ts";
import { flood, lightLoad, type Site } from "./request-turns.ts";

/** A site of one server in this process. */
function siteWith(exact: Limiter): Site {
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const serve = serveTask({ exact }, ending.signal);
  const instance = { pid: process.pid, ask: (_: string, ...given: number[]) => serve(...given) };
  const deployment = { instances: [instance], pids: [] };
  return { name: "site", deployment, limiter: "exact", lagMs: 0 };
}

const audience = { limit: 5, nextPath: () => "/visitor" };

test("counts the requests of a flood that a limiter lets pass", async () => {
  let count = 0;
  const site = siteWith(async (_, limit) => ({ allowed: ++count <= limit + 2 }));
  expect(await flood(site, audience, 0)).toEqual({ values: [7], failedCount: 0 });
  expect(count).toBe(10);
});

test.each<[string, Limiter]>([
  ["a visitor was refused below the limit", async () => ({ allowed: false })],
  ["no quorum", () => Promise.reject(new Error("no quorum"))],
])("counts a request as failed, and takes no wait from it, after: %s", async (reason, limiter) => {
  const printed = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => printed.mockRestore());
  const { values, failedCount } = await lightLoad(siteWith(limiter), audience, 0);
  expect([values[0], failedCount]).toEqual([Number.NaN, 1]);
  expect(printed.mock.calls).toEqual([[`a call has failed: ${reason}`]]);
});
