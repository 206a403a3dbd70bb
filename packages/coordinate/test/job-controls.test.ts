import { byteStringOf } from "@quorate/store";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import type { JobOptions, JobWork } from "../src/jobs/job.ts";
import { forever, world, year } from "./job-world.ts";

const name = "é/job";
const key = "_quorate/jobs/%C3%A9%2Fjob/";

/** A world with an operator, who has no job. */
async function operated(options?: JobOptions, work?: JobWork) {
  const made = await world(options, work);
  const operator = made.open();
  const { members } = made;
  const call = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await members.until(() => isSettled);
    return promise;
  };
  const { store } = operator;
  const status = () => call(store.job(name));
  const codes = async () => (await status())?.findings.map(({ code }) => code);
  const sleep = (ms: number) => new Promise<void>((end) => void members.clock.setTimer(ms, end));
  return { ...made, made, operator, store, call, status, codes, sleep };
}

test("each call of runJob starts one run, in one process, and every slot runs as well", async () => {
  const { start, until, runs, store, call, status } = await operated();
  for (let count = 0; count < 3; count++) start();
  await until(2);
  const slots = await call(
    Promise.all([store.runJob(name), store.runJob(name), store.runJob(name)]),
  );
  await until(3.5);
  expect(new Set(slots).size).toBe(3);
  expect(runs.map(({ slot }) => slot).toSorted((a, b) => a - b)).toEqual(
    [1000, 2000, ...slots, 3000].toSorted((a, b) => a - b),
  );
  const manual = (await status())?.recent.filter(({ isManual }) => isManual);
  expect(new Set(manual?.map(({ slot }) => slot))).toEqual(new Set(slots));
});

test.for([
  ["wait", [1000, 1100, 2000], 1600],
  ["allow", [1000, 1100, 2000], 1100],
  ["skip", [1000, 2000], 2000],
] as const)("a run that is asked for obeys the overlap %s", async ([overlap, slots, secondAt]) => {
  const { start, until, runs, store, call, sleep } = await operated({ overlap }, () => sleep(600));
  start();
  await until(1.1);
  const asked = await call(store.runJob(name)).catch((error: unknown) => error);
  await until(2.5);
  if (overlap === "skip") expect(asked).toMatchObject({ code: "busy", outcome: "not-applied" });
  expect(runs.map(({ slot }) => Math.round(slot / 100) * 100)).toEqual(slots);
  expect(runs[1]?.at).toBeCloseTo(secondAt, -2);
});

test("a run that is asked for waits behind older slots, and is retried like them", async () => {
  const { start, until, runs, store, call, sleep, status } = await operated(
    { retries: 1, retryDelayMs: 0 },
    ({ slot }) =>
      slot % 1000 > 0 ? Promise.reject(new Error("no")) : sleep(slot === 1000 ? 1500 : 0),
  );
  start();
  await until(2.2);
  const slot = await call(store.runJob(name));
  await until(2.9);
  expect(runs.map((run) => run.slot)).toEqual([1000, 2000, slot, slot]);
  expect((await status())?.last).toMatchObject({ slot, attempt: 2, isManual: true });
});

longTest.for([0, -3000, year])(
  "a pause outlasts all processes, and its slots are neither run nor reported: clock ahead by %i",
  async (aheadMs) => {
    const { start, until, seconds, errors, store, operator, call, codes } = await operated({
      lateMsMax: 1000,
      catchUp: true,
    });
    const first = start();
    await until(1.5);
    expect(await call(store.pauseJob(name))).toMatchObject({ nextSlot: undefined, pausedAt: 1500 });
    await call(first.job.stop());
    expect(await codes()).toEqual(["job_paused"]);
    start(0, "500");
    start(0, "500");
    await until(5.2);
    const slot = await call(store.runJob(name));
    operator.aheadMs = aheadMs;
    await call(store.resumeJob(name));
    await until(6.2);
    expect(seconds()).toEqual([1, slot / 1000, 5.5, 6]);
    expect(errors).toEqual([]);
  },
);

test("a pause leaves no slot to a scheduler that does not know the field", async () => {
  const { start, until, seconds, store, call } = await operated();
  start();
  await until(1.5);
  await call(store.pauseJob(name));
  const { entries } = await call(store.raw.range({ key }));
  await call(
    store.put(key, { ...JSON.parse(byteStringOf(entries[0]?.value ?? "")), paused: undefined }),
  );
  await until(4.5);
  expect(seconds()).toEqual([1]);
});

test("what cannot be done to a job is refused, with the reason", async () => {
  const { start, until, store, call, codes } = await operated();
  for (const act of ["runJob", "pauseJob", "resumeJob", "forgetJob"] as const) {
    await expect(call<unknown>(store[act](name))).rejects.toMatchObject({ code: "key_not_found" });
    await expect(call<unknown>(store[act](""))).rejects.toMatchObject({ code: "invalid_argument" });
  }
  const { job } = start();
  await until(0.5);
  await expect(call(store.forgetJob(name))).rejects.toThrow('is still scheduled by "p1"');
  await call(job.stop());
  expect(await codes()).toEqual(["job_unscheduled"]);
  await expect(call(store.runJob(name))).rejects.toMatchObject({ code: "precondition_failed" });
  const old = { cron: "1000", timezone: "UTC", process: "old", time: 0 };
  await call(store.put(`${key}0000000000000001`, old));
  await expect(call(store.runJob(name))).rejects.toMatchObject({ code: "unsupported_version" });
  await call(store.delete(`${key}0000000000000001`));
  await call(store.forgetJob(name));
  expect(await call(store.count("_quorate/jobs/"))).toBe(0);
});

test("no more than 16 runs wait", async () => {
  const { start, until, store, call } = await operated({}, forever);
  start();
  await until(1.1);
  for (let count = 0; count < 16; count++) await call(store.runJob(name));
  await expect(call(store.runJob(name))).rejects.toMatchObject({ code: "busy" });
});

longTest("ten runs are kept, in few bytes, and a job is failing until one succeeds", async () => {
  const { start, until, status, codes, store, call, sleep } = await operated(
    {},
    async ({ slot }) => {
      await sleep(20);
      if (slot > 1000 && slot < 13_000) throw new Error(`\u001b[2J\u009b${"x".repeat(2000)}`);
    },
  );
  start();
  await until(12.5);
  const { recent = [], last, findings = [] } = (await status()) ?? {};
  expect(recent.map(({ slot }) => slot / 1000)).toEqual([12, 11, 10, 9, 8, 7, 6, 5, 4, 3]);
  expect(recent[0]).toEqual(last);
  expect(recent[1]).toMatchObject({
    process: "p1",
    startedAt: 11_000,
    durationMs: 20,
    outcome: "failed",
  });
  expect(recent.slice(0, 2).map(({ error }) => error?.length)).toEqual([1024, 160]);
  expect(findings).toMatchObject([{ code: "job_failing", severity: "warning", subject: name }]);
  expect(findings[0]?.message).toMatch(/^\P{Cc}* last 10 attempts\P{Cc}*$/u);
  const { entries } = await call(store.raw.range({ key }));
  expect(byteStringOf(entries[0]?.value ?? "").length).toBeLessThan(4000);
  await until(13.5);
  expect(await codes()).toEqual([]);
});

test("a run that hangs is stuck, and lost with its process", async () => {
  const { made, start, until, codes, operator } = await operated({}, forever);
  const only = start();
  await until(1.5);
  expect(await codes()).toEqual([]);
  operator.aheadMs = 61_000;
  expect(await codes()).toEqual(["job_stuck"]);
  only.clock.kill();
  made.hasProof = true;
  expect(await codes()).toEqual(["job_unscheduled", "job_lost"]);
});

test("a job is overdue while a slot waits, and after a missed one until it runs", async () => {
  const { start, until, codes, operator, store, call } = await operated({ lateMsMax: 1000 });
  const first = start(0, "5000");
  await until(0.5);
  operator.aheadMs = 130_000;
  expect(await codes()).toEqual(["job_overdue"]);
  operator.aheadMs = 0;
  await call(first.job.stop());
  await until(6.5);
  start(0, "5000");
  await until(7.5);
  expect(await codes()).toEqual(["job_overdue"]);
  await call(store.runJob(name));
  await until(8);
  expect(await codes()).toEqual([]);
});

longTest.for([
  ["the next slot", [7000]],
  ["a slot of next year", [year + 2000, year + 7000]],
] as const)(
  "a job is not overdue for %s, once a clock that skipped it is right",
  async ([, jumps]) => {
    const { start, until, seconds, codes } = await operated({ lateMsMax: 1000, catchUp: false });
    const only = start(0, "5000");
    await until(0.5);
    for (const [count, aheadMs] of jumps.entries()) {
      only.aheadMs = aheadMs;
      await until(1.5 + count);
      expect(await codes()).toEqual(["job_overdue"]);
    }
    only.aheadMs = 0;
    await until(4.5);
    expect(await codes()).toEqual([]);
    await until(5.5);
    expect(seconds()).toEqual([5]);
    expect(await codes()).toEqual([]);
  },
);

test("foreign values are a finding of their job, and hide no other", async () => {
  const { start, until, store, call } = await operated();
  start();
  await until(0.5);
  for (const rest of ["", "loose", "%zz/", "a/", "b/note"]) {
    await call(store.as("text").put(`_quorate/jobs/${rest}`, "dark"));
  }
  const jobs = await call(store.jobs());
  expect(jobs.map((job) => [job.name, job.findings[0]?.code])).toEqual([
    [name, undefined],
    ["a", "job_damaged"],
    ["b", "job_damaged"],
  ]);
  await expect(call(store.pauseJob("a"))).rejects.toThrow("is damaged");
  await call(store.forgetJob("b"));
  expect(await call(store.job("b"))).toBeUndefined();
});

test("a foreign state that is very long or deep hides no job", async () => {
  const { until, store, call } = await operated();
  await until(0.5);
  const state = '"cron":"1000","timezone":"UTC","nextSlot":1000,"spent":[],"open":[]';
  const last = '"slot":0,"attempt":1,"process":"p","lease":"l","startedAt":0,"outcome":"succeeded"';
  const deep = "[".repeat(20_000) + "]".repeat(20_000);
  const text = store.as("text");
  await call(text.put("_quorate/jobs/deep/", `{${state},"last":{${last},"result":${deep}}}`));
  await call(text.put("_quorate/jobs/long/", `{${state},"requested":[${"1,".repeat(200_000)}1]}`));
  const heartbeat = { cron: "1000", timezone: "UTC", process: "p", time: 0 };
  await call(store.put("_quorate/jobs/long/0000000000000001", heartbeat));
  const jobs = await call(store.jobs());
  expect(jobs.map((job) => job.name)).toEqual(["deep", "long"]);
  expect(JSON.stringify(jobs).length).toBeLessThan(2000);
});
