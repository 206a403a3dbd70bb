import { storeOn } from "@quorate/coordinate";
import { storePlatform } from "@quorate/node";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Members } from "../../store/test/members.ts";

/** A store with the asynchronous context of Node.js, on a virtual clock. */
async function group() {
  const members = await Members.ready();
  const told: string[] = [];
  const warn = (error: unknown): void => void told.push(String(error));
  return {
    members,
    told,
    store: storeOn(storePlatform({ clock: members.clock, warn }), members.leader.store),
  };
}

test("a task that a holder has started, and does not await, waits its turn", async () => {
  const { members, told, store } = await group();
  const order: string[] = [];
  let queued: Promise<unknown> | undefined;
  const holding = store.withLock("x", async () => {
    queued = store.withLock("x", () => order.push("task"));
    order.push(`tryLock: ${typeof (await store.tryLock("x"))}`, "holder");
  });
  await members.done(holding.then(() => queued));
  await members.run(3000);
  expect(order).toEqual(["tryLock: undefined", "holder", "task"]);
  expect(told).toEqual([]);
});

longTest("a holder that awaits its own lock is warned once, and told at the timeout", async () => {
  const { members, told, store } = await group();
  const nested = (): Promise<unknown> =>
    store.withLock("x", () => store.withLock("y", () => store.lock("x", { timeoutMs: 4000 })));
  const first = nested();
  await members.run(3000);
  expect(told).toEqual([expect.stringMatching(/withLock\("x"\).*not re-entrant.*Pass the lock/)]);
  await expect(members.done(first)).rejects.toThrow(/^unavailable.*not re-entrant/);
  await expect(members.done(nested())).rejects.toThrow("not re-entrant");
  expect(told).toHaveLength(1);
});

test("another caller in the same process may wait for long without a warning", async () => {
  const { members, told, store } = await group();
  const work = (): Promise<void> =>
    new Promise((resolve) => void members.clock.setTimer(3000, resolve));
  await members.done(Promise.all([store.withLock("x", work), store.withLock("x", () => {})]));
  expect(told).toEqual([]);
});
