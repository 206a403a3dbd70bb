import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Connection } from "../src/front/connection.ts";
import { warnOfUnscheduledJobs } from "../src/jobs/unscheduled.ts";
import { type JobWorld, world } from "./job-world.ts";

const neverRuns = expect.stringContaining("it will never run") as string;

test("a job whose only time has passed says so once", async () => {
  const { start, until, errors } = await world();
  start(0, "@50");
  await until(5);
  expect(errors).toEqual([expect.stringContaining('job "é/job": it will never run')]);
});

test("its own onError hears that, if it has one", async () => {
  const heard: string[] = [];
  const { start, until, errors } = await world({ onError: (error) => heard.push(String(error)) });
  start(0, "@50");
  await until(5);
  expect([heard, errors]).toEqual([[neverRuns], []]);
});

test("a job that has run at its only time is silent, also after a restart and a pause", async () => {
  const { members, start, until, errors, seconds } = await world();
  const first = start(0, "@2000");
  await until(3);
  await members.done(first.job.stop());
  await members.done(first.store.pauseJob("é/job"));
  const second = start(0, "@2000");
  await until(4);
  await members.done(second.store.resumeJob("é/job"));
  await until(6);
  expect([seconds(), errors]).toEqual([[2], []]);
});

test("a job that has run, and is moved to a time that has passed, says so", async () => {
  const { members, start, until, errors } = await world();
  const first = start(0, "@1000");
  await until(3);
  await members.done(first.job.stop());
  start(0, "@2000");
  await until(6);
  expect(errors).toEqual([neverRuns]);
});

test("a single time that passes while no process runs is reported as missed, and only so", async () => {
  const { members, start, until, errors } = await world({ lateMsMax: 1000 });
  const first = start(0, "@2000");
  await until(1);
  await members.done(first.job.stop());
  await until(4);
  start(0, "@2000");
  await until(6);
  expect(errors).toEqual([expect.stringContaining("were missed")]);
});

/** A world in which a process without jobs looks for those that no process schedules. */
async function watched(isLeader = true): Promise<JobWorld> {
  const jobWorld = await world({ ttlMs: 10_000 });
  const connection = new Connection(jobWorld.members.leader.store, jobWorld.open().platform);
  warnOfUnscheduledJobs(connection, () => isLeader);
  return jobWorld;
}

longTest.each([
  [true, [expect.stringContaining('no process schedules job "é/job", which was due at')]],
  [false, []],
])(
  "a job whose process has died is told once, by a member that leads: %s",
  async (isLeader, told) => {
    const { start, until, errors } = await watched(isLeader);
    const only = start(0, "@20000");
    await until(1);
    only.clock.kill();
    await until(200);
    expect(errors).toEqual(told);
  },
);

longTest(
  "a job that is done, is not due yet, or has a process again soon, is not told",
  async () => {
    const { members, open, start, until, errors } = await watched();
    const first = start(0, "25000");
    first.store.schedule("@1000", "done", () => {});
    first.store.schedule("@900000", "later", () => {});
    await until(20);
    await members.done(first.store.close());
    await until(70);
    open().store.schedule("25000", "é/job", () => {});
    await until(160);
    expect(errors).toEqual([]);
  },
);
