import assert from "node:assert/strict";
import { test } from "node:test";
import { testGroup } from "quorate/testing";

await test("a holder that was paused has lost its lock, and has the smaller fence", async (t) => {
  const group = await testGroup();
  t.after(() => group.close());
  const [a, b] = group.stores;
  const old = await a.lock("invoice/7");
  await group.pause(0);
  const next = await b.lock("invoice/7");
  await group.resume(0);
  assert.equal(old.signal.aborted, true);
  assert.ok(old.fence < next.fence);
});

await test("the application writes its report at three", async (t) => {
  t.mock.timers.enable();
  const onTime = (now) => t.mock.timers.setTime(now);
  const group = await testGroup({ now: "2030-05-01", onTime });
  t.after(() => group.close());
  group.useAsDefault();
  await import("./reports.js");
  await group.advance("24h");
  const { value } = await group.stores[0].get("reports/2030-05-01");
  assert.equal(value.madeAt, Date.parse("2030-05-01T03:00:00Z"));
});
