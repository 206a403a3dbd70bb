// These tests judge what a group admits by the real clock, so they run on an idle machine.
import { setTimeout as delay } from "node:timers/promises";
import { test } from "vitest";
import { carriedLoad } from "../../../../scripts/processes/carried-load.ts";
import { newGroup } from "./database-group.ts";

test("a burst at a synchronous database keeps its leader, and the excess is busy", async (context) => {
  const { expect } = context;
  const { all, leader } = await newGroup(context, 3);
  // The leader is silent while it takes the burst in, so a slow machine gets fewer and costlier commands.
  const count = await carriedLoad({ min: 500, max: 2000, speedForMax: 1 });
  // These commands would take 10 s, and have a deadline of 5 s.
  const commandMs = 10_000 / count;
  // A call that is delayed takes longer than a larger one after it, as if commands cost nothing.
  await leader.ask(`cost ${12 * commandMs}`);
  await leader.ask("write");
  // The followers are slower, since a leader rightly hands over to one that is far ahead.
  for (const app of all) await app.ask(`cost ${(app === leader ? 1 : 2) * commandMs}`);
  await leader.ask("many 2");
  const [term, before] = [await leader.ask("status term"), Number(await leader.ask("count"))];
  const calls = JSON.parse(await leader.ask(`burst ${count}`)) as { code: string; ms: number }[];
  const appliedCount = Number(await leader.ask("count")) - before;
  expect(await leader.ask("status term")).toBe(term);
  const refused = calls.filter(({ code }) => code === "busy");
  expect(refused).not.toEqual([]);
  // No command is refused that the database could have applied in three quarters of the deadline.
  const admitted = calls.filter(({ code }) => code !== "busy");
  expect(Math.max(...admitted.map(({ ms }) => ms))).toBeGreaterThan(3750);
  expect(appliedCount).toBeLessThanOrEqual(calls.length - refused.length);
  expect(calls[0]?.code).toBe("applied");
});

test("a database whose cost is for each call takes a steady load, and a burst", async (context) => {
  const { all, leader } = await newGroup(context, 3);
  for (const app of all) await app.ask("costOfCall 300");
  for (let count = 0; count < 3; count++) await leader.ask("write");
  const writes: Promise<string>[] = [];
  for (; writes.length < 200; await delay(50)) writes.push(leader.ask("write"));
  context.expect(new Set(await Promise.all(writes))).toEqual(new Set(["applied"]));
  // If each command were taken to cost as much as a call, only 16 would fit into the deadline.
  const count = await carriedLoad({ min: 200, max: 2000, speedForMax: 1 });
  const calls = JSON.parse(await leader.ask(`burst ${count}`)) as { code: string }[];
  context.expect(new Set(calls.map(({ code }) => code))).toEqual(new Set(["applied"]));
});
