import { testGroup } from "quorate/testing";
import { afterEach, beforeEach, expect, test, vi } from "vitest";

let group;

beforeEach(async () => {
  vi.useFakeTimers();
  group = await testGroup({ now: "2030-05-01", onTime: (now) => vi.setSystemTime(now) });
});

afterEach(() => group.close());

test("a run that is lost with its instance starts again in another", async () => {
  const started = [];
  const finish = vi.fn();
  for (const [instance, store] of group.stores.entries()) {
    const work = async () => {
      started.push(instance);
      await group.sleep("10m");
      finish();
    };
    store.schedule("0 3 * * *", "backup", work, { retries: 1, onError() {} });
  }
  await group.advance("3h5m");
  await group.crash(started[0]);
  await group.advance("1h");
  expect(started).toHaveLength(2);
  expect(finish).toHaveBeenCalledTimes(1);
});

test("the application writes its report at three", async () => {
  group.useAsDefault();
  await import("./reports.js");
  await group.advance("24h");
  const { value } = await group.stores[0].get("reports/2030-05-01");
  expect(value.madeAt).toBe(Date.parse("2030-05-01T03:00:00Z"));
});
