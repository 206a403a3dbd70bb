import type { Store } from "quorate";
import { fakeStore } from "quorate/testing";
import { expect, test } from "vitest";
import { handleOnce } from "../../../examples/recipes/webhook.ts";
import { longTest } from "../../suite/effort.ts";
import { recipeGroup } from "./group.ts";

/** Three instances whose handler takes a second. */
async function listening() {
  const group = await recipeGroup();
  const events: string[] = [];
  const handle = async () => {
    events.push("starts");
    await group.sleep("1s");
    events.push("ends");
  };
  const begin = (store: Store) => handleOnce(store, "evt_1", handle);
  const deliver = async (...stores: readonly Store[]) => {
    const statuses = Promise.all(stores.map(begin));
    await group.advance("15s");
    return (await statuses).toSorted((a, b) => a - b);
  };
  return { group, events, deliver };
}

longTest(
  "an event that reaches all instances is handled once, and remembered for a week",
  async () => {
    const { group, events, deliver } = await listening();
    expect(await deliver(...group.stores)).toEqual([200, 503, 503]);
    await group.crash(0);
    await group.advance("6d");
    expect(await deliver(group.stores[1])).toEqual([200]);
    expect(events).toEqual(["starts", "ends"]);
    await group.advance("2d");
    expect(await group.stores[1].count("")).toBe(0);
  },
);

test("an event whose instance crashes is not acknowledged until another has handled it", async () => {
  const { group, events, deliver } = await listening();
  void handleOnce(group.stores[0], "evt_1", () => new Promise(() => void events.push("starts")));
  await group.advance("500ms");
  await group.crash(0);
  expect(await deliver(group.stores[1])).toEqual([503]);
  expect(await deliver(group.stores[1])).toEqual([200]);
  expect(events).toEqual(["starts", "starts", "ends"]);
});

longTest("an event whose handler throws is handled at the next attempt", async () => {
  const { group, events, deliver } = await listening();
  const fail = () => Promise.reject(new Error("on purpose"));
  expect(await handleOnce(group.stores[0], "evt_1", fail)).toBe(503);
  expect(await deliver(group.stores[1])).toEqual([200]);
  expect(events).toEqual(["starts", "ends"]);
});

longTest("an event whose record was written without an answer is not handled again", async () => {
  const { group, events, deliver } = await listening();
  const put: Store["put"] = async (...args) => {
    await group.stores[0].put(...args);
    throw new Error("the answer was lost");
  };
  expect(await deliver(fakeStore({ put }, group.stores[0]))).toEqual([503]);
  expect(await deliver(group.stores[1])).toEqual([200]);
  expect(events).toEqual(["starts", "ends"]);
});
