import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { Audience } from "./audience.ts";
import { type Limiter, serveTask } from "./limited-server.ts";
import { lightLoad, type Site } from "./request-turns.ts";

/** A site of one server in this process. */
function siteWith(exact: Limiter): Site {
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const serve = serveTask({ exact }, ending.signal);
  const instance = { pid: process.pid, ask: (_: string, ...given: number[]) => serve(...given) };
  const deployment = { instances: [instance], pids: [] };
  return { name: "site", deployment, limiter: "exact", lagMs: 0, audience: new Audience() };
}

test.each<[string, Limiter]>([
  ["a visitor was refused below the limit", async () => ({ allowed: false })],
  ["no quorum", () => Promise.reject(new Error("no quorum"))],
])("counts a request as failed, and takes no wait from it, after: %s", async (reason, limiter) => {
  const printed = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => printed.mockRestore());
  const { values, failedCount } = await lightLoad(1)(siteWith(limiter), 0);
  expect([values[0], failedCount]).toEqual([Number.NaN, 1]);
  expect(printed.mock.calls).toEqual([[`a call has failed: ${reason}`]]);
});

test("sends a page as one visitor, and takes a refusal above the limit as an answer", async () => {
  const keys: string[] = [];
  const site = siteWith(async (key, limit) => ({ allowed: keys.push(key) <= limit }));
  const { values, failedCount } = await lightLoad(125)(site, 0);
  expect([new Set(keys).size, values[4], failedCount]).toEqual([1, 20, 0]);
});

test("counts an answer as given at once after any number of microtasks, but not after an event", async () => {
  let count = 0;
  const site = siteWith(async () => {
    if (count++ < 3) await setImmediate();
    for (let step = 0; step < 20; step++) await Promise.resolve();
    return { allowed: true };
  });
  expect((await lightLoad(10)(site, 0)).values[3]).toBe(70);
});
