// With the default of `onLoss`, no acknowledged write is given up without a person's order.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { group, lossWaitMs } from "./arbitrated.ts";
import { reasonsOf, saved } from "./backed-up.ts";
import type { Process } from "./world.ts";

const byDefault = { onLoss: undefined };

function isServing({ replica }: Process): boolean {
  return replica !== undefined;
}

/** Three new instances wait beside the backup of a group that was killed, and has lost its directories. */
async function afterTotalLoss(onLoss: "auto" | undefined) {
  const lost = await group(byDefault);
  const { world, target, add, all, leader } = lost;
  await saved(world, target, leader);
  for (const { pid } of all) world.kill(pid);
  const fresh = all.map(() => add({ onLoss }));
  await world.run(3 * lossWaitMs);
  expect(fresh.filter(isServing)).toEqual([]);
  return { ...lost, fresh };
}

test("a follower that was behind at a power failure waits for the others, however late they are", async () => {
  const { world, add, ready, leader, second, third } = await group(byDefault);
  await world.run(5000);
  world.split([third.address]);
  await world.write(leader, "b");
  const restarts = [third, leader, second].map(({ pid, address }) => {
    const disk = world.kill(pid).main;
    return () => add({ disk, address });
  });
  world.split([]);
  const first = at(restarts, 0)();
  await world.run(3 * lossWaitMs);
  const all = [first, ...restarts.slice(1).map((restart) => restart())];
  await ready(all);
  for (const one of all) expect(await world.read(one)).toBe("ab");
});

test("a group that has shut down is restored without an order", async () => {
  const { world, add, ready, all, leader } = await group(byDefault);
  await world.write(leader, "b");
  await world.leave(all);
  const fresh = all.map(() => add());
  await ready(fresh);
  expect(await world.read(fresh[0])).toBe("ab");
});

longTest(
  "auto comes too late after a loss, so the warnings offer only the other ways",
  async () => {
    const { fresh } = await afterTotalLoss("auto");
    const warning = fresh.flatMap(reasonsOf).at(-1);
    expect(warning).toMatch(
      /start its voters again with their data directories.*quorate continue.*QUORATE_ON_LOSS=continue/,
    );
    expect(fresh.flatMap(reasonsOf).join()).not.toMatch(/\bauto\b/);
  },
);

longTest("the command restores the backup of a group that was killed", async () => {
  const { world, ready, fresh } = await afterTotalLoss(undefined);
  await world.done(at(fresh, 0).instance.continue());
  await ready(fresh);
  expect(await world.read(fresh[0])).toBe("a");
});

longTest(
  "one more instance with continue restores the backup of a group that was killed",
  async () => {
    const { world, add, fresh } = await afterTotalLoss(undefined);
    const all = [...fresh, add({ onLoss: "continue" })];
    await world.run(2 * lossWaitMs);
    expect(all.filter(isServing)).toHaveLength(4);
    expect(await world.read(fresh[0])).toBe("a");
  },
);

longTest("continue does not replace a group that still renews its claim", async () => {
  const { world, add, attempt, all, leader } = await group(byDefault);
  world.discover = () => [];
  world.split(all.map(({ address }) => address));
  const eager = add({ onLoss: "continue", expect: 1 });
  await world.run(3 * lossWaitMs);
  expect([isServing(eager), await attempt(leader)]).toEqual([false, "ok"]);
});

longTest("an older backup replaces a damaged final one only by an order", async () => {
  const { world, target, add, ready, all, leader } = await group(byDefault);
  await saved(world, target, leader);
  await world.write(leader, "b");
  await world.leave(all);
  const { name } = at(target.backups, 0);
  const bytes = target.files.get(name) ?? expect.unreachable();
  const offset = bytes.length - 20;
  target.files.set(name, bytes.with(offset, 0xff ^ (bytes[offset] ?? 0)));
  const fresh = all.map(() => add());
  await world.run(2 * lossWaitMs);
  expect(fresh.filter(isServing)).toEqual([]);
  expect(fresh.flatMap(reasonsOf).join()).toMatch(/newest backup is damaged.*quorate continue/);
  await world.done(at(fresh, 2).instance.continue());
  await ready(fresh);
  expect(await world.read(fresh[0])).toMatch(/^a/);
});
