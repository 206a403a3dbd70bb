// Jobs with their controls, locks and faults, on the clock of a test.
import assert from "node:assert/strict";
import { defaultStore, type JobStatus, type LockStatus, type StatusPage } from "quorate";
import { type TestGroup, testGroup } from "quorate/testing";

let now = 0;
const group: TestGroup = await testGroup({
  instances: 3,
  now: "2030-01-01T00:00:00Z",
  seed: 7,
  workWaitMs: 600_000,
  onTime: (time) => (now = time),
  onError() {},
});
const [first, second, third] = group.stores;
const slots: number[] = [];
const jobs = group.stores.map((store) =>
  store.schedule("0 3 * * Mon-Sun", "report", ({ slot }) => {
    slots.push(slot);
    return "sent";
  }),
);
await group.advance("24h");
assert.deepEqual(slots, [Date.UTC(2030, 0, 1, 3)]);
assert.deepEqual([group.now, now], [Date.UTC(2030, 0, 2), Date.UTC(2030, 0, 2)]);

const paused: JobStatus = await second.pauseJob("report");
assert.equal(typeof paused.pausedAt, "number");
await group.advance("24h");
const asked: number = await second.runJob("report");
await group.advance(0);
assert.deepEqual(slots.slice(1), [asked]);
const resumed = await second.resumeJob("report");
assert.deepEqual([resumed.pausedAt, resumed.requested, resumed.findings], [undefined, [], []]);
assert.deepEqual(
  (await third.job("report"))?.recent.map(({ outcome, isManual }) => [outcome, isManual]),
  [
    ["succeeded", true],
    ["succeeded", undefined],
  ],
);
await assert.rejects(second.forgetJob("report"), { code: "precondition_failed" });
await assert.rejects(second.runJob("unknown"), { code: "key_not_found" });
await Promise.all(jobs.map((job) => job.stop()));
await second.forgetJob("report");
assert.deepEqual(await second.jobs(), []);

const held = await first.lock("writer");
await third.join("workers", { zone: "west" });
const locks: StatusPage<LockStatus> = await second.locks();
assert.deepEqual(
  locks.items.map(({ name, holders, waiterCount }) => [name, holders[0].fence, waiterCount]),
  [["writer", held.fence, 0]],
);
assert.deepEqual((await second.leaders()).items, []);
assert.equal((await second.presence()).items[0].name, "workers");
assert((await second.leases()).items.length > 0);

await group.crash(0);
assert(held.signal.aborted);
assert((await second.lock("writer", { timeoutMs: 600_000 })).fence > held.fence);
await group.restart(0);
await group.cutOff(2);
await assert.rejects(third.get("key"), { code: "unavailable" });
await group.reconnect(2);
await group.pause(2);
await first.put("key", 1);
await group.resume(2);

group.useAsDefault(2);
assert.equal((await (await defaultStore()).get<number>("key"))?.value, 1);
await group.close();
