// @module-tag long
import { expect, test } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { forever, type JobWorld, world, year } from "./job-world.ts";

const lasting = { ttlMs: 300_000 };

/** Starts a process, and kills it at `second`. */
async function crash(
  { start, until }: Pick<JobWorld, "start" | "until">,
  second: number,
  aheadMs = 0,
  cron = "1000",
) {
  const doomed = start(aheadMs, cron);
  await until(second);
  doomed.clock.kill();
}

test.for([
  [true, 2000],
  [false, 3000],
] as const)(
  "one instance that was killed twice runs its slot; with proof: %s",
  async ([hasProof, at]) => {
    const all = Object.assign(await world(lasting), { hasProof });
    await crash(all, 0.3, 0, "2000");
    await crash(all, 0.6, 0, "2000");
    const { store } = all.start(0, "2000");
    await all.until(4.1);
    expect(all.runs.map((run) => run.at)).toEqual([at, 4000]);
    expect(await all.members.done(store.jobs())).toMatchObject([{ processes: ["p2"] }]);
    expect(all.errors).toEqual([]);
  },
);

const differences = [
  { what: "expression", aheadMs: 0, cron: "700" },
  { what: "clock", aheadMs: year, cron: "1000" },
];

longTest.for(sampled(differences, 1))(
  "a crash loop with another $what does not outvote two healthy processes",
  async ({ aheadMs, cron }) => {
    const all = await world(lasting);
    all.start();
    all.start();
    await all.until(0.2);
    for (let count = 1; count <= 12; count++) await crash(all, 0.2 + 0.4 * count, aheadMs, cron);
    await all.until(8.5);
    expect(all.seconds()).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  },
);

test("a new expression takes over from killed processes, and runs the slot that came meanwhile", async () => {
  const all = await world(lasting);
  await Promise.all([crash(all, 1.5), crash(all, 1.5), crash(all, 1.5)]);
  all.start(0, "2200");
  await all.until(4.5);
  expect(all.seconds()).toEqual([1, 2.2, 4.4]);
});

longTest(
  "an expression that was outvoted says so once, and takes over when the others die",
  async () => {
    const { start, until, seconds, errors } = await world(lasting);
    const old = [start(0, "20000"), start(0, "20000")];
    await until(0.5);
    start(0, "7000");
    await until(30);
    expect(errors).toEqual([
      expect.stringMatching(/job for "7000".*runs at "20000".*finish the deploy/),
    ]);
    for (const one of old) one.clock.kill();
    await until(43);
    expect(seconds()).toEqual([20, 35, 42]);
  },
);

longTest(
  "a wrong clock says so once, and does not rule while the others pause or are slow",
  async () => {
    const { start, until, seconds, errors } = await world(lasting);
    const right = [start(), start()];
    await until(0.2);
    start(year);
    await until(1.5);
    for (const one of right) one.isCut = true;
    await until(4.5);
    for (const one of right) Object.assign(one, { isCut: false, callMs: 300 });
    await until(10.9);
    expect(seconds()).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(errors.filter((error) => !error.includes("cut off"))).toEqual([
      expect.stringMatching(/clock of this process is 31536000 s ahead.*synchronize/),
    ]);
  },
);

longTest(
  "a killed process whose first calls waited for a leader does not count as slow",
  async () => {
    const { open, start, until, runs } = await world(lasting);
    const doomed = open();
    doomed.callMs = 2000;
    doomed.store.schedule("3000", "é/job", forever, lasting);
    await until(0.2);
    doomed.callMs = 0;
    await until(1.5);
    doomed.clock.kill();
    await crash({ start, until }, 1.7, 0, "3000");
    start(0, "3000");
    await until(4.1);
    expect(runs).toMatchObject([{ slot: 3000 }]);
  },
);

longTest("processes that are known to be slow are waited for", async () => {
  const { start, until, seconds } = await world(lasting);
  for (const one of [start(0, "10000"), start(0, "10000")]) one.callMs = 1400;
  await until(6);
  start(year, "10000");
  await until(14);
  expect(seconds()).toEqual([10]);
});

test.for([
  [true, [1000, 2000, 2000]],
  [false, [1000]],
] as const)(
  "the run of a killed process is lost before its lease ends; with proof: %s",
  async ([hasProof, times]) => {
    const work = ({ slot, attempt }: { slot: number; attempt: number }) =>
      slot + attempt === 1001 && forever();
    const all = Object.assign(await world({ ...lasting, retries: 1, retryDelayMs: 0 }, work), {
      hasProof,
    });
    const doomed = all.start();
    await all.until(1.1);
    const { store } = all.start();
    all.start();
    await all.until(1.5);
    doomed.clock.kill();
    const [status] = await all.members.done(store.jobs());
    expect([status?.processes.length, status?.running.length]).toEqual(hasProof ? [2, 0] : [3, 1]);
    await all.until(hasProof ? 2.5 : 6);
    expect(all.runs.map(({ at }) => at)).toEqual(times);
  },
);

test("a process that was blocked over a slot does not take its clock for wrong", async () => {
  const { start, until, seconds, errors } = await world(lasting);
  start(19_000, "20000");
  start(19_000, "20000");
  const blocked = start(19_000, "20000");
  await until(0.5);
  blocked.clock.block(13_000);
  await until(14);
  expect([seconds(), errors]).toEqual([[20], []]);
});

test("a process of 0.2.0, which answers nothing, counts by the time that it has last said", async () => {
  const { members, open, start, until, runs } = await world(lasting);
  const { store } = open();
  for (const process of ["a", "b"]) {
    const lease = await members.done(store.lease(lasting));
    const heartbeat = { cron: "1000", timezone: "UTC", process, time: -2000 };
    await members.done(store.put(`_quorate/jobs/%C3%A9%2Fjob/${lease.id}`, heartbeat, { lease }));
  }
  start();
  await until(3);
  expect(runs).toEqual([]);
  await until(4.5);
  expect(runs[0]?.slot).toBe(1000);
});

test("a process that only finishes its run does not keep its expression in force", async () => {
  const { start, until, seconds } = await world({ overlap: "allow" }, forever);
  const old = start();
  await until(1.2);
  void old.job.stop();
  start(0, "1500");
  await until(3.2);
  expect(seconds()).toEqual([1, 1.5, 3]);
});

test("votes that have changed the expression once do not overrule processes that start later", async () => {
  const { members, open, start, until } = await world(lasting);
  const crons: string[] = [];
  const mirror = await members.done(open().store.as("bytes").mirror("_quorate/jobs/%C3%A9%2Fjob/"));
  mirror.onChange(() => {
    const [, cron = ""] = /"cron":"(\d+)"/.exec(new TextDecoder().decode(mirror.get(""))) ?? [];
    if (cron !== crons.at(-1)) crons.push(cron);
  });
  await crash({ start, until }, 0.5);
  start(0, "1500").callMs = 20;
  await members.until(() => crons.includes("1500"));
  for (const later of [start(), start()]) later.callMs = 20;
  await until(5);
  expect(crons).toEqual(["1000", "1500", "1000"]);
});

test("votes that have skipped slots once do not overrule clocks that start later", async () => {
  const { members, open, start, until } = await world(lasting, forever);
  const aheads: boolean[] = [];
  const mirror = await members.done(open().store.as("bytes").mirror("_quorate/jobs/%C3%A9%2Fjob/"));
  mirror.onChange(() => {
    const [, slot] = /"nextSlot":(\d+)/.exec(new TextDecoder().decode(mirror.get(""))) ?? [];
    const isAhead = Number(slot) > year / 2;
    if (isAhead !== aheads.at(-1)) aheads.push(isAhead);
  });
  await crash({ start, until }, 0.5);
  start(year).callMs = 20;
  await members.until(() => aheads.includes(true));
  for (const later of [start(), start()]) later.callMs = 20;
  await until(5);
  expect(aheads).toEqual([false, true, false]);
});
