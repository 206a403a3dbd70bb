// @module-tag long
import { jobSettingsOf, type JobOptions } from "@quorate/coordinate";
import { SeededRandom } from "@quorate/runtime/testing";
import { CronTime } from "cron";
import { Cron } from "croner";
import { createTask } from "node-cron";
import { expect, onTestFinished, test, vi } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { jobPlatform } from "./jobs.ts";

const runCount = 4;

/** The next runs after `from`. Throws for an expression that it does not know. */
type Scheduler = (cron: string, timezone: string, from: number) => number[];

const others = {
  "node-cron": (cron, timezone, from) => {
    vi.setSystemTime(from);
    const task = createTask(cron, () => {}, { timezone });
    try {
      return task.getNextRuns(runCount).map(Number);
    } finally {
      void task.destroy();
    }
  },
  cron: (cron, timezone, from) => {
    vi.setSystemTime(from);
    return new CronTime(cron, timezone).sendAt(runCount).map(Number);
  },
  croner: (cron, timezone, from) =>
    new Cron(cron, { timezone }).nextRuns(runCount, new Date(from)).map(Number),
} satisfies Record<string, Scheduler>;

function ours(cron: string, options: JobOptions, from: number): string[] {
  const { slotAfter } = jobSettingsOf(jobPlatform(), [cron, "job", () => {}, options]);
  let time = from;
  return Array.from({ length: runCount }, () => new Date((time = slotAfter(time) ?? NaN)).toJSON());
}

/** The runs according to each of the others that accepts `cron`. */
function theirs(cron: string, timezone: string, from: number): Record<string, string[]> {
  onTestFinished(() => void vi.useRealTimers());
  const runs = Object.entries(others).flatMap(([name, runsOf]) => {
    try {
      return [[name, runsOf(cron, timezone, from).map((time) => new Date(time).toJSON())]];
    } catch {
      return [];
    }
  });
  return Object.fromEntries(runs);
}

test.for([
  ["0 22-2 * * *", "node-cron"],
  ["0 23-4/2 * * *", "node-cron"],
  ["50-10/7 0 0 * * *", "node-cron"],
  ["0 0 28-2/2 * *", "node-cron"],
  ["0 0 1 Nov-February *", "node-cron"],
  ["0 0 * * Fri-Mon", "node-cron"],
  ["0 0 * * 5-1/2", "node-cron"],
  ["0 0 * * 6-0", "node-cron"],
  ["0 0 * * 7-2", "node-cron"],
  ["0 0 L-3 * *", "node-cron"],
  ["0 0 L-3 Feb *", "node-cron"],
  ["0 0 L-28 2 *", "node-cron"],
  ["0 0 L-30 * *", "node-cron"],
  ["0 0 15,L-1,L * *", "node-cron"],
  ["0 0 * * Sat-Sun", "node-cron croner"],
  ["0 0 LW * *", "node-cron croner"],
  ["0 0 15W * ?", "node-cron croner"],
  ["0 0 ? * 5L", "node-cron croner"],
  ["0 0 * * 5#2", "node-cron croner"],
  ["*/90 * * * *", "node-cron cron"],
  ["0 0 */40 * *", "node-cron cron"],
  ["5/15 * * * *", "cron"],
  ["@secondly", "cron"],
  ["@minutely", "cron"],
  ["@weekdays", "cron"],
  ["@weekends", "cron"],
  ["@weekly", "node-cron cron croner"],
] as const)("%s runs when it does in %s", ([cron, names]) => {
  const from = Date.parse("2028-01-20T12:00Z");
  for (const timezone of ["UTC", "America/New_York"]) {
    const runs = ours(cron, { timezone }, from);
    const same = Object.fromEntries(names.split(" ").map((name) => [name, runs]));
    expect(theirs(cron, timezone, from)).toEqual(same);
  }
});

test("the option days chooses between the readings of cron and Croner, and that of node-cron", () => {
  const [cron, from] = ["0 9 1-7 * 1", Date.parse("2027-01-05")];
  const either = ours(cron, { days: "either" }, from);
  const both = ours(cron, { days: "both" }, from);
  expect(theirs(cron, "UTC", from)).toEqual({ cron: either, croner: either, "node-cron": both });
  expect(ours(cron, {}, from)).toEqual(either);
  const days = (runs: string[]): string => runs.map((run) => run.slice(5, 10)).join(" ");
  expect(days(both)).toBe("02-01 03-01 04-05 05-03");
  expect(days(ours("0 9 L-6 * Mon", { days: "both" }, from))).toBe("01-25 02-22 10-25 04-24");
  expect(days(ours("0 9 L-30 2,3 2#2", {}, from))).toBe("02-09 03-01 03-09 02-08");
});

/** Shortly before the clocks change, forward and back. */
const changes = [
  ["Europe/Berlin", "2027-03-28T01:00Z"],
  ["Europe/Berlin", "2027-10-31T01:00Z"],
  ["America/New_York", "2027-03-14T07:00Z"],
  ["America/New_York", "2027-11-07T06:00Z"],
  ["Australia/Lord_Howe", "2027-04-03T15:00Z"],
  ["Australia/Lord_Howe", "2027-10-02T15:30Z"],
  ["Asia/Kathmandu", "2028-02-28T00:00Z"],
] as const;

function expressionFrom(below: (bound: number) => number): string {
  const field = (least: number, count: number): string => {
    const value = (): number => least + below(count);
    const step = (): number => 2 + below(5);
    const items = [value, () => `${value()}-${value()}`, () => `${value()}-${value()}/${step()}`];
    const item = (): string => String(items[below(items.length)]?.());
    return [`*/${step()}`, item(), `${item()},${value()}`][below(3)] ?? "";
  };
  const hour = ["*", "2", "1-3", field(0, 24), field(0, 24)][below(5)];
  const month = below(4) === 0 ? field(1, 12) : "*";
  const day = [`${field(1, 28)} ${month} *`, `L-${1 + below(27)} ${month} *`];
  const days = [...day, `* ${month} ${field(0, 7)}`, "* * *", "* * *"][below(5)];
  return `${field(0, 60)} ${hour} ${days}`;
}

test("generated expressions run when the others agree that they do, also as the clocks change", () => {
  const random = new SeededRandom(1);
  const below = (bound: number): number => random.uint32() % bound;
  const count = sized(14, 98, 280);
  let comparedCount = 0;
  for (let round = 0; round < count; round++) {
    const cron = expressionFrom(below);
    const [zone, change] = changes[round % changes.length] ?? changes[0];
    const from = Date.parse(change) - below(7200) * 1000;
    for (const timezone of ["UTC", zone]) {
      const all = Object.values(theirs(cron, timezone, from));
      // They differ about times that are skipped or repeated, so there the word of one is not enough.
      if (new Set(all.map(String)).size !== 1 || (timezone !== "UTC" && all.length === 1)) continue;
      comparedCount += 1;
      expect([cron, timezone, from, ours(cron, { timezone }, from)]).toEqual([
        cron,
        timezone,
        from,
        all[0],
      ]);
    }
  }
  expect(comparedCount).toBeGreaterThan(count);
});
