// @module-tag long
import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import type { JobOptions } from "../src/jobs/job.ts";
import { forever, type JobWorld, world, year } from "./job-world.ts";

const clockOffsets = [
  [0, 0, 0],
  [30_000, 0, -30_000],
  [year, 0, 0],
  [-year, 0, 0],
  [0, year],
  [0, -year],
];

test.for(sampled(clockOffsets, 2))(
  "each slot runs once and on time with clocks that are ahead by %s, %s",
  async (offsets) => {
    const { start, until, runs } = await world({ lateMsMax: 1000 });
    for (const offset of offsets) start(offset);
    await until(4.5);
    const times = runs.filter(({ slot }) => slot !== 0).map(({ slot, at }) => [slot, at]);
    expect(times).toEqual([1000, 2000, 3000, 4000].map((time) => [time, time]));
  },
);

test("a job returns from the future to which its only clock jumped, and repeats nothing", async () => {
  const { start, until, seconds } = await world({ lateMsMax: 1000 });
  const only = start();
  await until(2.5);
  only.aheadMs = year;
  await until(3.5);
  only.aheadMs = -3000;
  await until(7.5);
  expect(seconds()).toEqual([1, 2, year / 1000 + 2, year / 1000 + 3, 3, 4]);
});

test.for([0, 1])(
  "a slot whose process is lost starts again only with retries: %i",
  async (retries) => {
    const { start, until, runs, errors } = await world({ retries, retryDelayMs: 0 }, (run) =>
      run.slot === 1000 && run.attempt === 1 ? forever() : runs[0]?.signal.aborted,
    );
    const all = [start(), start(), start()];
    await until(1.1);
    for (const [by, one] of all.entries()) one.isCut = by === runs[0]?.by;
    await until(3.5);
    expect(runs.map(({ slot, attempt }) => slot + attempt)).toEqual(
      retries === 0 ? [1001, 2001, 3001] : [1001, 1002, 2001, 3001],
    );
    expect(runs[0]?.signal.aborted).toBe(true);
    expect(errors).toEqual([
      expect.stringMatching(
        /was lost during its run.*the lease that the job holds for each process/,
      ),
    ]);
  },
);

test("a slot runs once although no write is ever answered", async () => {
  const { members, start, until, seconds } = await world();
  const { store } = members.leader;
  const write = store.write.bind(store);
  vi.spyOn(store, "write").mockImplementation(async (operation) => {
    await write(operation);
    throw new RaftError("deadline_exceeded", "");
  });
  start();
  start();
  await until(3.9);
  expect(seconds()).toEqual([1, 2, 3]);
});

test.for([
  ["wait", [1, 2, 3], 2500],
  ["skip", [1, 3], 3000],
  ["allow", [1, 2, 3], 2000],
] as const)("overlap: %s", async ([overlap, slots, secondAt]) => {
  const { promise: slow, resolve: finish } = Promise.withResolvers();
  const { start, until, runs, seconds } = await world({ overlap }, () => slow);
  start();
  start();
  await until(2.5);
  finish(1n);
  await until(3.5);
  expect([seconds(), runs[1]?.at]).toEqual([slots, secondAt]);
});

test.for([
  [{ lateMsMax: 1000 }, []],
  [{ lateMsMax: 1000, catchUp: true }, [90]],
  [{ lateMsMax: 30_000 }, [70, 80, 90]],
] as const)("after an outage, %j runs %j", async ([options, slots]) => {
  const { members, start, until, seconds, errors } = await world(options);
  const { store } = start(0, "10000");
  await until(1);
  await members.done(store.close());
  start(94_000, "10000");
  await until(2);
  expect(seconds()).toEqual(slots);
  expect(errors).toEqual([expect.stringMatching(/missed/)]);
});

longTest("the expression of most processes applies during a rolling deploy", async () => {
  const { members, start, until, seconds } = await world();
  for (const [place, old] of [start(), start(), start()].entries()) {
    await until(1.5 + 2 * place);
    await members.done(old.job.stop());
    start(0, "3000");
  }
  await until(9.5);
  expect(seconds()).toEqual([1, 2, 3, 6, 9]);
});

test("failures and timeouts are retried and recorded, even if onError fails too", async () => {
  const onError = vi.fn<() => Promise<void>>().mockRejectedValue(new Error("no logger"));
  const options = { retries: 2, retryDelayMs: 200, timeoutMs: 100, onError };
  const { members, start, until, runs, errors } = await world(options, ({ attempt }) => {
    if (attempt === 1) throw new Error("ärger");
    return attempt === 2 ? forever() : { rows: 3 };
  });
  const { store } = start();
  await until(1.1);
  expect(await members.done(store.jobs())).toMatchObject([
    { last: { outcome: "failed", error: "Error: ärger" } },
  ]);
  await until(1.9);
  expect(runs.map(({ at }) => at)).toEqual([1000, 1200, 1500]);
  expect(runs[1]?.signal.reason).toMatchObject({ code: "deadline_exceeded" });
  expect(errors).toEqual(["Error: no logger", "Error: no logger"]);
  expect(await members.done(store.jobs())).toMatchObject([
    { name: "é/job", nextSlot: 2000, processes: ["p0"], last: { attempt: 3, result: { rows: 3 } } },
  ]);
});

/** Starts `count` processes. Those in `broken` fail every run, and the earlier a process, the sooner it claims. */
async function withBroken(count: number, broken: Set<number>, options: JobOptions) {
  const all: JobWorld = await world({ onError() {}, ...options }, () => {
    if (broken.has(all.runs.at(-1)?.by ?? 0)) throw new Error("no database");
  });
  const processes = Array.from({ length: count }, (_, by) =>
    Object.assign(all.start(), { callMs: 20 * by }),
  );
  return { ...all, processes };
}

test.for(sampled([200, 0], 1))(
  "a retry after %i ms goes to a process that has not just failed",
  async (retryDelayMs) => {
    const { runs, until } = await withBroken(3, new Set([0, 1]), { retries: 2, retryDelayMs });
    await until(12.9);
    expect(runs.filter(({ by }) => by === 2)).toHaveLength(12);
  },
);

longTest("a broken process takes few slots, and takes them again once it is well", async () => {
  const broken = new Set([0]);
  const { runs, until } = await withBroken(2, broken, {});
  await until(13.5);
  broken.clear();
  await until(25.5);
  const slots = runs.filter(({ by }) => by === 0).map(({ slot }) => slot / 1000);
  expect([slots, runs.length]).toEqual([[1, 12, 23, 24, 25], 25]);
});

longTest("a job that fails everywhere goes round, and starts no later for that", async () => {
  const { runs, until } = await withBroken(3, new Set([0, 1, 2]), {});
  await until(6.5);
  expect(runs.map(({ by }) => by)).toEqual([0, 1, 2, 0, 1, 2]);
  expect(Math.max(...runs.map(({ at, slot }) => at - slot))).toBeLessThan(250);
});

test("a process that has failed still runs the job in time if no other does", async () => {
  const options = { ttlMs: 60_000, lateMsMax: 1000 };
  const { runs, until, processes, seconds } = await withBroken(2, new Set([0]), options);
  await until(1.5);
  for (const other of processes.slice(1)) other.isCut = true;
  await until(4.9);
  expect([seconds(), runs.map(({ by }) => by)]).toEqual([
    [1, 2, 3, 4],
    [0, 0, 0, 0],
  ]);
});

test.for([
  ["before the slot", 2.9],
  ["after the first attempt", 3.1],
] as const)("no attempt waits for a process that has crashed %s", async ([, second]) => {
  const options = { ttlMs: 60_000, retries: 2, retryDelayMs: 800, onError() {} };
  const { start, runs, until } = await world(options, () => Promise.reject(new Error("down")));
  start(0, "3000");
  const other = Object.assign(start(0, "3000"), { callMs: 20 });
  await until(second);
  other.isCut = true;
  await until(6.4);
  expect(runs.map((run) => run.at)).toEqual([3000, 3800, 4600, 6000]);
});

test("no slot is skipped for a process that has crashed", async () => {
  const options = { ttlMs: 60_000, retries: 1, retryDelayMs: 0, overlap: "skip" } as const;
  const all: JobWorld = await world({ onError() {}, ...options }, async () => {
    await new Promise<void>((end) => void all.members.clock.setTimer(400, end));
    throw new Error("down");
  });
  all.start();
  const other = all.start();
  await all.until(0.9);
  other.isCut = true;
  await all.until(3.9);
  expect(all.seconds()).toEqual([1, 1, 2, 2, 3, 3]);
});

test("a process that answers gets the head start, although its clock is behind", async () => {
  const { runs, until, processes } = await withBroken(2, new Set([0]), {});
  for (const other of processes.slice(1)) other.aheadMs = -300;
  await until(4.9);
  expect(runs.map(({ by }) => by)).toEqual([0, 1, 1, 1]);
});

test("a retry waits for the answers of a group that has just become slow", async () => {
  const options = { ttlMs: 60_000, retries: 1, retryDelayMs: 100, onError() {} };
  const { promise: failing, reject: fail } = Promise.withResolvers();
  const { start, runs, until } = await world(options, () => failing);
  const processes = [0, 20].map((callMs) => Object.assign(start(0, "@1000"), { callMs }));
  await until(1.5);
  for (const [by, one] of processes.entries()) one.callMs = 200 + 100 * by;
  fail(new Error("no database"));
  await until(3);
  expect(runs.map(({ by }) => by)).toEqual([0, 1]);
});

test("a manual run goes to a process that has not just failed", async () => {
  const { members, runs, until, open } = await withBroken(2, new Set([0]), {});
  await until(1.2);
  await members.done(open().store.runJob("é/job"));
  await until(1.9);
  expect(runs.map(({ by }) => by)).toEqual([0, 1]);
});

test.for([{ overlap: "skip" }, { overlap: "wait", lateMsMax: 1000 }] as const)(
  "the head start for retries costs no slot, with %j",
  async (given) => {
    const options = { ttlMs: 60_000, retries: 3, retryDelayMs: 0, ...given };
    const { runs, until, processes } = await withBroken(2, new Set([0]), options);
    await until(1.5);
    for (const other of processes.slice(1)) other.isCut = true;
    await until(6.5);
    const firsts = runs.filter(({ attempt, slot }) => attempt === 1 && slot <= 5000);
    expect(firsts.map(({ slot }) => slot / 1000)).toEqual([1, 2, 3, 4, 5]);
  },
);

test("stop waits for a run; close aborts it, and does not wait for ever", async () => {
  const { members, start, until, runs } = await world({}, forever);
  const { store, job } = start();
  await until(1.5);
  const stopped = vi.fn<() => void>();
  const stopping = job.stop().then(stopped);
  await until(3);
  expect([stopped.mock.calls, runs[0]?.signal.aborted]).toEqual([[], false]);
  await members.done(Promise.all([store.close(), stopping]));
  expect(runs).toMatchObject([{ signal: { reason: { code: "closed" } } }]);
  expect(await members.done(store.jobs())).toMatchObject([
    { last: { outcome: "lost" }, running: [] },
  ]);
});

test("a job reports a state that was overwritten, and goes on once that is deleted", async () => {
  const { members, start, until, seconds, errors } = await world();
  const { store } = start();
  expect(() => store.schedule("1", "é/job", forever)).toThrow(/scheduled already/);
  await members.done(store.put("_quorate/jobs/%C3%A9%2Fjob/", { cron: 1 }));
  await until(1.5);
  await members.done(store.delete({ prefix: "_quorate/jobs/" }));
  await until(2.5);
  expect([errors, seconds()]).toEqual([[expect.stringMatching(/delete it/)], [2]]);
});

test("a result that JSON would alter is left out with one warning, and fails no run", async () => {
  const { start, until, errors, seconds, members } = await world({ retries: 1 }, () => ({
    ids: new Set(),
  }));
  const { store } = start();
  await until(2.5);
  const [{ last } = {}] = await members.done(store.jobs());
  expect([seconds(), last?.outcome, last?.result]).toEqual([[1, 2], "succeeded", undefined]);
  expect(errors).toEqual([expect.stringContaining("JSON cannot hold a Set at result.ids")]);
});

test("a job that returns the results of several steps that have none gets no warning", async () => {
  const step = async (): Promise<void> => {};
  const { start, until, errors, seconds } = await world({}, () => Promise.all([step(), step()]));
  start();
  await until(1.5);
  expect([seconds(), errors]).toEqual([[1], []]);
});
