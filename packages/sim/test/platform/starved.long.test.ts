// Instances that are short of processor time: the pitfall F21 in scripts/mutants/rows.ts.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { formed, newPlatform, warningsOf } from "../platforms.ts";
import type { Platform } from "../services/platform/platform.ts";
import type { AppProcess } from "../services/platform/process.ts";

const hasFounded = (process: AppProcess): boolean => process.has("founded");

/** The origins that anybody has written a log for. */
function originsOf({ processes }: Platform): string[] {
  return [...new Set(processes.flatMap(({ events }) => events.map(({ origin }) => origin)))];
}

for (const [count, questionMs] of [
  [7, 250],
  [3, 1000],
  [15, 100],
] as const) {
  test(`21: ${count} instances found one group if a question takes ${questionMs} ms`, async () => {
    const platform = newPlatform({ questionMs });
    const all = platform.start(count);
    await platform.ready(all);
    expect(originsOf(platform)).toHaveLength(1);
    expect(warningsOf(...all)).not.toContain("ON_LOSS");
  });
}

test("21: a founding outlasts founders that are slow to write their logs", async () => {
  const platform = newPlatform();
  const all = platform.start(3);
  await platform.pass(5000, () => all.some(hasFounded));
  for (const process of all) if (!hasFounded(process)) process.pause(20_000);
  const late = platform.startOne();
  await platform.ready([...all, late]);
  expect(originsOf(platform)).toHaveLength(1);
  expect(warningsOf(...all)).toContain("is starting");
  expect(warningsOf(...all, late)).not.toContain("ON_LOSS");
});

test("21: a proposer waits for a slow founder, and says so", async () => {
  const platform = newPlatform({ diskUsMax: 8_000_000 });
  const all = platform.start(3);
  await platform.pass(120_000, () => all.some(hasFounded));
  expect(all.some(hasFounded)).toBe(true);
  expect(warningsOf(...all.filter(hasFounded))).toContain("to accept");
});

test("21: instances do not take their own pause for the silence of a group", async () => {
  const platform = await formed(3);
  const old = platform.running;
  const addresses = old.map(({ address }) => address);
  platform.split(old);
  const fresh = platform.start(3);
  platform.dns.override = (asker) =>
    addresses.includes(asker) ? addresses : platform.running.map(({ address }) => address);
  await platform.pass(900);
  for (const process of fresh) process.pause(40_000);
  await platform.pass(45_000);
  platform.split([]);
  await platform.ready(fresh);
  expect(originsOf(platform)).toEqual([at(old, 0).origin]);
});
