// @module-tag long
import { AsyncLocalStorage } from "node:async_hooks";
import { RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sampled, sized } from "../../../scripts/suite/effort.ts";
import type { JobOptions, JobWork } from "../src/jobs/job.ts";
import { forever, type TestProcess, world } from "./job-world.ts";

const count = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, place) => from + place);

function scheduleMany(
  { store }: TestProcess,
  jobCount: number,
  cron: string,
  work: JobWork,
  options?: JobOptions,
) {
  return count(1, jobCount).map((place) => store.schedule(cron, `job ${place}`, work, options));
}

longTest.for(sampled([3, 1, 12], 1))(
  "%i processes whose calls take 300 ms catch up with a job that is lateMsMax behind",
  async (processCount) => {
    const { start, until, runs, seconds, errors } = await world({
      lateMsMax: 3000,
      ttlMs: 300_000,
    });
    const all = count(1, processCount).map(() => start());
    await until(1.5);
    for (const one of all) Object.assign(one, { callMs: 300, aheadMs: 20_000 });
    await until(13.9);
    const [, first = Infinity] = seconds();
    expect(first).toBeLessThanOrEqual(21);
    expect(seconds()).toEqual([1, ...count(first, 33)]);
    expect(20_000 + (runs.at(-1)?.at ?? 0) - 33_000).toBeLessThan(1000);
    expect(errors).toEqual([expect.stringMatching(/were missed, since no process could/)]);
  },
);

longTest("the end of a run is recorded although its process is always overtaken", async () => {
  const { promise: slow, resolve: finish } = Promise.withResolvers();
  const { start, until, runs, errors } = await world(
    { overlap: "skip", ttlMs: 300_000 },
    () => slow,
  );
  const first = start();
  await until(1.1);
  start();
  start();
  first.callMs = 1600;
  await until(3.5);
  finish(0);
  await until(12);
  expect(runs.length).toBeGreaterThan(1);
  expect(errors.length).toBeLessThanOrEqual(2);
  expect(errors[0]).toMatch(/skipped.*overlap/);
});

longTest("rolling deploys miss no slot and repeat none, although calls are slow", async () => {
  const { members, start, until, seconds, errors } = await world({ ttlMs: 10_000 });
  const all = [start(), start(), start()];
  for (let turn = 0; turn < 40; turn++) {
    await members.run(130 + 70 * (turn % 7));
    const old = all.shift();
    if (old !== undefined) await members.done(old.job.stop());
    all.push(Object.assign(start(), { callMs: 100 * (turn % 3) }));
  }
  await until(45.9);
  expect([seconds(), errors]).toEqual([count(1, 45), []]);
});

longTest(
  "many jobs share a read, a watch, a lease and a timer, all run, and leave nothing behind",
  async () => {
    const jobCount = sized(150, 1000, 2000);
    const { members, open, until, errors } = await world();
    const only = open();
    const work = vi.fn<JobWork>();
    const jobs = scheduleMany(only, jobCount, "5000", work);
    await until(1);
    const begun = only.calls.splice(0);
    expect(begun.filter((name) => name !== "write").toSorted()).toEqual(["grant", "scan", "watch"]);
    expect(begun.length).toBeLessThan(5 + jobCount / 32);
    await until(4.9);
    expect([only.calls, only.clock.timerCount]).toEqual([["renew"], 2]);
    await until(5.5);
    expect([work.mock.calls.length, errors]).toEqual([jobCount, []]);
    await members.done(Promise.all(jobs.map((job) => job.stop())));
    expect([only.clock.timerCount, only.watches.size, only.holds]).toEqual([0, 0, []]);
    expect(await members.done(only.store.raw.leases("", 1))).toEqual([]);
  },
);

longTest("jobs go on when their watch ends or hangs, and when their lease is revoked", async () => {
  const { members, start, until, seconds, errors } = await world({ ttlMs: 300_000 });
  const only = start();
  await until(1.5);
  for (const watch of only.watches) watch.close();
  await until(2.5);
  const [lease = ""] = await members.done(only.store.raw.leases("", 1));
  await members.done(only.store.raw.revoke(lease));
  await until(3.5);
  for (const watch of only.watches) watch.next = forever;
  await until(10.5);
  expect([seconds(), errors]).toEqual([count(1, 10), []]);
});

longTest("an idle job notices within a second that the time of day was set", async () => {
  const { start, until, runs } = await world({ ttlMs: 300_000 });
  const only = start(0, "86400000");
  await until(0.5);
  only.aheadMs = 86_400_000;
  await until(1.5);
  expect(runs).toMatchObject([{ slot: 86_400_000 }]);
});

test("a job holds its process, and counts as working until its end is recorded", async () => {
  let finish: ((result: unknown) => void) | undefined;
  const { start, until } = await world(
    { ttlMs: 10_000 },
    () => new Promise((resolve) => (finish = resolve)),
  );
  const only = start();
  await until(0.5);
  expect(only.holds).toEqual(["waiting"]);
  await until(1.1);
  only.callMs = 300;
  finish?.(0);
  await until(1.2);
  expect(only.holds).toEqual(["waiting", "working"]);
  await until(1.6);
  expect(only.holds).toEqual(["waiting"]);
});

longTest(
  "a job stopped with a claim on its way runs it, and can be scheduled again meanwhile",
  async () => {
    const { members, start, until, seconds } = await world({ ttlMs: 10_000 });
    const only = start();
    only.store.schedule("86400000", "other", forever);
    await until(0.9);
    only.callMs = 300;
    await until(1.05);
    const stopping = only.job.stop();
    const again = vi.fn<JobWork>();
    only.store.schedule("1000", "é/job", again);
    await members.done(stopping);
    await until(3.9);
    expect([seconds(), again.mock.calls.map(([{ slot }]) => slot)]).toEqual([[1], [2000, 3000]]);
    expect(await members.done(only.store.jobs())).toMatchObject([{ processes: ["p0"] }, {}]);
  },
);

test("work has the asynchronous context in which its job was scheduled", async () => {
  const { open, until } = await world();
  const { store } = open();
  const storage = new AsyncLocalStorage<string>();
  // Until it is disabled, a storage slows down every promise of the process.
  onTestFinished(() => storage.disable());
  const seen: unknown[] = [];
  for (const name of ["a", "b"]) {
    storage.run(name, () =>
      store.schedule("1000", name, () => seen.push(name + String(storage.getStore()))),
    );
  }
  await until(1.5);
  storage.disable();
  expect(seen).toEqual(["aa", "bb"]);
});

test("jobs that cannot reach the group say so once", async () => {
  const { open, until, errors } = await world();
  const only = Object.assign(open(), { isCut: true });
  const onError = vi.fn<() => void>();
  const jobs = [
    ...scheduleMany(only, 100, "1000", forever),
    only.store.schedule("1000", "own", forever, { onError }),
  ];
  await until(4);
  expect([errors, onError.mock.calls.length]).toEqual([[], 1]);
  await until(7);
  expect([errors, onError.mock.calls.length]).toEqual([[expect.stringMatching(/majority/)], 1]);
  await Promise.all(jobs.map((job) => job.stop()));
  expect([only.clock.timerCount, only.holds]).toEqual([0, []]);
});

test("a group that is away for a moment, as at a start, is not printed, however often", async () => {
  const { start, until, seconds, errors } = await world({ ttlMs: 300_000 });
  const only = start();
  for (const second of [0.5, 3.5, 6.5]) {
    await until(second);
    only.isCut = true;
    await until(second + 1);
    only.isCut = false;
  }
  await until(8.5);
  expect([seconds(), errors]).toEqual([count(1, 8), []]);
});

test.for(["range", "write"] as const)(
  "rights to the keys of a job suffice for it, although another job's %s is denied",
  async (call) => {
    const { members, open, until, errors } = await world();
    const { store } = members.leader;
    const allowed = store[call].bind(store);
    vi.spyOn(store, call).mockImplementation((...given: unknown[]) =>
      /"key":"_quorate\/jobs\/job%20(?![12])/.test(JSON.stringify(given))
        ? Promise.reject(new RaftError("permission_denied", "no", { outcome: "not-applied" }))
        : Reflect.apply(allowed, store, given),
    );
    const only = open();
    const work = vi.fn<JobWork>();
    const jobs = scheduleMany(only, 3, "1000", work);
    await until(2.5);
    expect(work.mock.calls.map(([{ slot }]) => slot)).toEqual([1000, 1000, 2000, 2000]);
    expect(errors).toEqual([expect.stringMatching(/permission_denied/)]);
    await members.done(Promise.all(jobs.slice(1).map((job) => job.stop())));
    expect(only.watches.size).toBe(1);
    await members.done(only.store.close());
    expect([only.clock.timerCount, only.watches.size]).toEqual([0, 0]);
  },
);

test("a write that a new leader refuses is repeated without a word", async () => {
  const { members, start, until, seconds, errors } = await world();
  start();
  await until(0.5);
  vi.spyOn(members.leader.store, "write").mockRejectedValueOnce(new RaftError("superseded", ""));
  await until(1.5);
  expect([seconds(), errors]).toEqual([[1], []]);
});

test("jobs that always fail are printed once, and a few at most; an onError hears of every run", async () => {
  const { open, until, errors } = await world();
  const only = open();
  const fail = (): Promise<never> => Promise.reject(new Error("no database"));
  const onError = vi.fn<() => void>();
  scheduleMany(only, 20, "1000", fail);
  only.store.schedule("1000", "own", fail, { onError });
  await until(3.5);
  expect(onError).toHaveBeenCalledTimes(3);
  expect(errors).toEqual([
    ...count(1, 5).map(() => "Error: no database"),
    expect.stringMatching(/more than 5 jobs/),
  ]);
});

longTest("a failure is printed again once the job had recovered", async () => {
  const work: JobWork = ({ slot }) =>
    (slot > 20_000 && slot < 80_000) || Promise.reject(new Error(`at ${slot}`));
  const { start, until, errors } = await world({ ttlMs: 300_000 }, work);
  start(0, "10000");
  await until(91);
  expect(errors).toEqual(["Error: at 10000", "Error: at 80000"]);
});

test("a run that always blocks the event loop for longer than its lease says so once", async () => {
  const all = await world({}, () => all.members.clock.pause(850));
  all.start();
  await all.until(3.95);
  expect(all.seconds()).toEqual([1, 2, 3]);
  expect(all.errors).toEqual([expect.stringMatching(/lost its lease of 1000 ms.*raise ttlMs/)]);
});
