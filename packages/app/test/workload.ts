// Reads what applications print after the commands `work` and `schedule` of instance-child.mjs.
import type { TestContext } from "vitest";
import { until } from "../../node/test/until.ts";
import type { App } from "./instances.ts";
import { outputOf } from "./platform.ts";

/** A write that was acknowledged, with times of the machine's monotonic clock. */
interface Write {
  readonly key: string;
  readonly startMs: number;
  readonly endMs: number;
}

export function nowMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

/** The writes that began after `sinceMs`, and that `apps` have acknowledged. */
export function writesOf(apps: readonly App[], sinceMs = 0): Write[] {
  const lines = outputOf(apps).matchAll(/^acknowledged (\S+) (\d+) (\d+)\n/gm);
  return Array.from(lines, ([, key = "", start, end]) => ({
    key,
    startMs: Number(start),
    endMs: Number(end),
  })).filter(({ startMs }) => startMs > sinceMs);
}

/** Lets each of `apps` write new keys, and share a job that runs every second. */
export async function startWork(apps: readonly App[]): Promise<void> {
  await Promise.all(apps.flatMap((app) => [app.ask("work"), app.ask("schedule *")]));
  await untilServing(apps);
}

/** Waits until each of `apps` has acknowledged a write that has yet to begin. */
export function untilServing(apps: readonly App[]): Promise<void> {
  const sinceMs = nowMs();
  const serves = (app: App): boolean => writesOf([app], sinceMs).length > 0;
  return until("all acknowledge writes", () => apps.every(serves), 180_000);
}

/** Expects that all of `apps` are in one group, which has the `writes`. */
export async function expectKept(
  { expect }: TestContext,
  apps: readonly App[],
  writes: readonly Write[],
): Promise<void> {
  expect(writes).not.toEqual([]);
  for (const app of apps) {
    const keys = new Set((await app.ask("keys")).split(","));
    expect(writes.filter(({ key }) => !keys.has(key))).toEqual([]);
  }
  expect(new Set(apps.map(({ origins }) => origins.at(-1))).size).toBe(1);
}

export function expectNoSlotTwice({ expect }: TestContext, apps: readonly App[]): void {
  const runs: readonly string[] = outputOf(apps).match(/^runs .*\n/gm) ?? [];
  expect(runs).not.toEqual([]);
  expect(runs.filter((run, at) => runs.indexOf(run) !== at)).toEqual([]);
}
