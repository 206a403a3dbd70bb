import { expect, test } from "vitest";
import { openFlags } from "../../../examples/recipes/feature-flags.ts";
import { longTest } from "../../suite/effort.ts";
import { recipeGroup } from "./group.ts";

const users = Array.from({ length: 400 }, (_, number) => `user-${number}`);

async function opened() {
  const group = await recipeGroup();
  const instances = await Promise.all(group.stores.map(openFlags));
  /** For each instance, the users who have the feature. */
  const enabled = () => instances.map((isEnabled) => users.filter((user) => isEnabled("f", user)));
  const set = async (value: unknown) => {
    await group.stores[2].put("flags/f", value);
    await group.advance("1s");
  };
  return { group, instances, enabled, set };
}

longTest("all instances choose the same users, who keep the feature as it spreads", async () => {
  const { enabled, set } = await opened();
  expect(enabled()).toEqual([[], [], []]);
  await set(25);
  const [quarter = []] = enabled();
  expect(Math.abs(quarter.length - 100)).toBeLessThan(25);
  expect(enabled()).toEqual([quarter, quarter, quarter]);
  await set(50);
  expect(enabled()[1]).toEqual(expect.arrayContaining(quarter));
  await set("100");
  expect(enabled()).toEqual([[], [], []]);
});

longTest("an instance that is cut off keeps its flags, and catches up", async () => {
  const { group, enabled, set } = await opened();
  await set(100);
  await group.cutOff(0);
  await set(0);
  await group.advance("1m");
  expect(enabled()).toEqual([users, [], []]);
  await group.reconnect(0);
  await group.advance("30s");
  expect(enabled()).toEqual([[], [], []]);
});

test("flags outlast the crash of a majority, but cannot be loaded meanwhile", async () => {
  const { group, instances, enabled, set } = await opened();
  await set(100);
  await group.crash(0);
  await group.crash(1);
  await expect(openFlags(group.stores[2])).rejects.toMatchObject({ code: "unavailable" });
  expect(enabled()[2]).toEqual(users);
  await group.restart(0);
  instances[0] = await openFlags(group.stores[0]);
  expect(enabled()[0]).toEqual(users);
});
