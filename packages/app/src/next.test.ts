import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { defaultStore } from "./default-store.ts";
import { schedule } from "./schedule.ts";
import { shared } from "./shared.ts";

beforeEach(() => void vi.stubEnv("NEXT_PHASE", "phase-production-build"));
afterEach(() => void vi.unstubAllEnvs());

test("during next build, the default store needs no variables, and its calls say what to do", async () => {
  const store = await defaultStore();
  const calls = [store.get("a"), store.put("a", 1), store.list().toArray(), store.lock("a")];
  const refusal = {
    code: "invalid_options",
    message: expect.stringContaining("connection()") as unknown,
  };
  await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject(refusal)));
  await store.close();
});

test("during next build, a client is a client, but a job is only checked", async () => {
  vi.stubEnv("QUORATE_ENDPOINTS", "http://127.0.0.1:1");
  const job = schedule("0 3 * * *", "report", () => {});
  expect([shared.opening, shared.jobs.size]).toEqual([undefined, 0]);
  await job.stop();
  expect(() => schedule("never", "report", () => {})).toThrow(/never/);
  await using store = await defaultStore();
  expect(await shared.opening).toBe(store);
});
