import { setTimeout as delay } from "node:timers/promises";
import { defaultStore, schedule } from "@quorate/app";
import { assert } from "@quorate/core";

/** What a process with many jobs has cost. */
export interface JobCosts {
  /** Of one core, while the jobs are idle. */
  readonly percent: number;
  readonly residentMb: number;
  /** From a slot that as many other jobs share until the last has started. */
  readonly lastStartMs: number;
}

const [count = 0, idleMs = 0] = process.argv.slice(2).map(Number);
const store = await defaultStore();
const numbers = Array.from({ length: count }, (_, number) => number);

process.on("disconnect", () => process.kill(process.pid));
process.once("message", () => void measure().then((costs) => process.send?.(costs)));
process.send?.("ready");

async function measure(): Promise<JobCosts> {
  const hour = (new Date().getUTCHours() + 12) % 24;
  const idle = numbers.map((number) => {
    const cron = `${number % 60} ${Math.floor(number / 60) % 60} ${hour} * * *`;
    return schedule(cron, `idle ${number}`, () => {}, { timezone: "Europe/Berlin" });
  });
  await until(async () => (await store.count("_quorate/jobs/idle")) === 2 * count);
  await delay(idleMs / 2);
  const [usage, startMs] = [process.cpuUsage(), performance.now()];
  await delay(idleMs);
  const { user, system } = process.cpuUsage(usage);
  const percent = (user + system) / 10 / (performance.now() - startMs);
  const residentMb = process.memoryUsage.rss() / 1e6;
  await Promise.all(idle.map((job) => job.stop()));
  const slot = new Date(Date.now() + 10_000);
  const cron = `${slot.getUTCSeconds()} ${slot.getUTCMinutes()} * * * *`;
  const lateMs: number[] = [];
  const due = numbers.map((number) =>
    schedule(cron, `due ${number}`, (run) => void lateMs.push(Date.now() - run.slot)),
  );
  await until(async () => lateMs.length === count);
  await Promise.all(due.map((job) => job.stop()));
  await store.delete({ prefix: "_quorate/jobs/" });
  return { percent, residentMb, lastStartMs: Math.max(...lateMs) };
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + 60_000; !(await condition()); await delay(200)) {
    assert(performance.now() < endMs, "it happens within a minute");
  }
}
