import { setImmediate as settled } from "node:timers/promises";
import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { never, scripted, written } from "../../test/scripted-store.ts";

test("a lease counts from when its renewal was sent, less the drift of two clocks", async () => {
  const { clock, raw, store, pass, after } = scripted();
  const { signal } = await store.lease({ ttlMs: 1000 });
  raw.renew.mockImplementationOnce(() => after(200, 1000));
  await pass(300 + 810);
  expect(signal.aborted).toBe(false);
  await pass(10);
  expect(signal.reason).toMatchObject({ code: "unavailable" });
  expect(clock.timerCount).toBe(0);
});

test.each([1100, 1900])("a lease of 4 s holds while every answer takes %i ms", async (slowMs) => {
  const { raw, store, pass, after } = scripted();
  const { signal } = await store.lease({ ttlMs: 4000 });
  raw.renew.mockImplementation(async (_id, { timeoutMs = 0 } = {}) => {
    if (await after(Math.min(slowMs, timeoutMs), timeoutMs >= slowMs)) return 4000;
    throw new RaftError("deadline_exceeded", "");
  });
  await pass(12_000);
  expect(signal.aborted).toBe(false);
});

test("a lease outlasts renewals that hang or fail, until the group says that it is over", async () => {
  const { raw, store, pass } = scripted();
  const { signal } = await store.lease({ ttlMs: 1000 });
  raw.renew
    .mockImplementationOnce(never)
    .mockRejectedValueOnce(new RaftError("busy", ""))
    .mockResolvedValue(1000);
  await pass(3000);
  expect(signal.aborted).toBe(false);
  raw.renew.mockResolvedValue(0);
  await pass(300);
  expect(signal.reason).toMatchObject({ code: "lease_not_found" });
});

test.for(["pause", "suspend"] as const)("a lease is lost at once after a long %s", async (stop) => {
  const { clock, store } = scripted();
  const lease = await store.lease({ ttlMs: 1000 });
  clock[stop](820);
  expect(lease.signal.aborted).toBe(true);
});

test("a lease whose grant took long is renewed before it is handed out", async () => {
  const { raw, store, pass, after } = scripted();
  raw.grant.mockImplementation(() => after(2000, written));
  raw.renew.mockResolvedValue(1000);
  const [lease] = await Promise.all([store.lease({ ttlMs: 1000 }), pass(2000)]);
  expect(lease.signal.aborted).toBe(false);
});

test("a write waits for a watch that is beginning, but not beyond its own deadline", async () => {
  const { raw, store, pass, after } = scripted();
  raw.watch.mockImplementation(() => after(100, { revision: 1, next: never, close() {} }));
  store.watch();
  const longCall = store.put("a", 1, { timeoutMs: 500 });
  await expect(Promise.all([store.put("a", 2, { timeoutMs: 50 }), pass(50)])).rejects.toMatchObject(
    { code: "unavailable" },
  );
  expect(raw.write).not.toHaveBeenCalled();
  await Promise.all([longCall, pass(50)]);
  expect(raw.write.mock.calls).toMatchObject([[{ value: "1" }, { timeoutMs: 400 }]]);
});

test("an update is not repeated if its write may have been applied", async () => {
  const { raw, store } = scripted();
  raw.write.mockRejectedValue(new RaftError("deadline_exceeded", ""));
  await expect(store.update("a", () => 1)).rejects.toMatchObject({ outcome: "unknown" });
  expect(raw.write).toHaveBeenCalledOnce();
});

test("an update that always loses gives up at its deadline", async () => {
  const { raw, store, pass } = scripted();
  const results = [{ kind: "range", entries: [], more: false, count: undefined }] as const;
  raw.write.mockResolvedValue({
    ...written,
    result: { kind: "transaction", succeeded: false, results },
  });
  await expect(
    Promise.all([store.update("a", () => 1, { timeoutMs: 200 }), pass(200)]),
  ).rejects.toMatchObject({ code: "unavailable" });
});

test("close leaves no timer of a lease or of an update", async () => {
  const { clock, store } = scripted();
  const { signal } = await store.lease();
  const updates = Promise.allSettled([store.update("a", never), store.update("a", never)]);
  await settled();
  await store.close();
  expect(await updates).toMatchObject([
    { reason: { code: "closed" } },
    { reason: { code: "closed" } },
  ]);
  expect(signal.reason).toMatchObject({ code: "closed" });
  expect(clock.timerCount).toBe(0);
});
