import { expect, test, vi } from "vitest";
import { missBound, runPatiently } from "../../src/engine/patience.ts";
import { calmPlatformPlan } from "../services/platform/plan.ts";
import { Platform } from "../services/platform/platform.ts";

const late = new Error("a lock is late");

/** Lets half a second pass patiently, while something with a bound of 200 ms takes `ms`. */
async function passBeside(ms: number): Promise<{ failure: unknown; nowMs: number }> {
  const platform = new Platform(calmPlatformPlan("fixed"), undefined);
  using _ = vi.spyOn(platform.checkers.lock, "check").mockImplementation(() => {
    const nowMs = platform.now();
    if (nowMs > 200 && nowMs < ms) missBound(() => late, nowMs, 200);
  });
  const { failure } = await runPatiently(() => platform.pass(500));
  return { failure, nowMs: platform.now() };
}

test("a patient run takes no further step until what is overdue has happened", async () => {
  expect(await passBeside(1500)).toEqual({ failure: undefined, nowMs: 1500 });
});

test("a patient run fails if what is overdue never happens", async () => {
  expect((await passBeside(Infinity)).failure).toBe(late);
});
