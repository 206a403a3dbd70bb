import { describe, expect, test } from "vitest";
import { testGroup } from "../../src/test-group/test-group.ts";
import { open } from "./groups.ts";

describe("wrong input", () => {
  test.each<unknown>([
    null,
    { instance: 3 },
    { instances: 0 },
    { instances: 10 },
    { now: "2030-01-01T09:00" },
    { now: "2030-13-01" },
    { now: new Date(NaN) },
    { now: null },
    { seed: 0.5 },
    { workWaitMs: -1 },
    { onTime: 1 },
    { onError: 1 },
  ])("options %j", async (options) => {
    const opening: unknown = Reflect.apply(testGroup, undefined, [options]);
    await expect(opening).rejects.toMatchObject({ code: "invalid_options" });
  });

  test("durations, instances, and calls after the end", async () => {
    const { group, a } = await open({ instances: 1 });
    const code = "invalid_argument";
    for (const duration of ["", "24", "1 day", "-1s", "1M", -1, NaN, Infinity]) {
      await expect(group.advance(duration)).rejects.toMatchObject({ code });
    }
    for (const instance of [-1, 1, 0.5]) {
      await expect(group.crash(instance)).rejects.toMatchObject({ code });
    }
    const job = a.schedule("* * * * *", "job", () => {});
    await group.advance("1m");
    await group[Symbol.asyncDispose]();
    for (const call of [() => group.advance(1), () => group.restart(0), () => a.put("k", 1)]) {
      await expect(call()).rejects.toMatchObject({ code: "closed" });
    }
    await Promise.all([job.stop(), a.close()]);
  });
});
