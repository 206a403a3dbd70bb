import type { Store } from "quorate";
import { expect, test } from "vitest";
import { migrate } from "../../../examples/recipes/migration.ts";
import { longTest } from "../../suite/effort.ts";
import { outcomeOf, recipeGroup } from "./group.ts";

/** Three instances that start together, with two migrations of two minutes each. */
async function deployed() {
  const group = await recipeGroup();
  const events: string[] = [];
  const runners: number[] = [];
  const start = (store: Store, instance: number) => {
    const migrations = ["a", "b"].map((name) => ({
      name,
      async run() {
        runners.push(instance);
        events.push(`${name} starts`);
        await group.sleep("2m");
        events.push(`${name} ends`);
      },
    }));
    return outcomeOf(migrate(store, migrations).then(() => events.push("ready")));
  };
  return { group, events, runners, start, outcomes: group.stores.map(start) };
}

const bothOnce = ["a starts", "a ends", "b starts", "b ends"];

longTest("each migration runs once and in order, before any instance is ready", async () => {
  const { group, events, start } = await deployed();
  await group.advance("5m");
  expect(events.splice(0)).toEqual([...bothOnce, "ready", "ready", "ready"]);
  await group.restart(0);
  await start(group.stores[0], 0);
  expect(events).toEqual(["ready"]);
});

test("another instance repeats the migration of one that crashed, and no other", async () => {
  const { group, events, runners } = await deployed();
  await group.advance("3m");
  await group.crash(runners[1] ?? -1);
  await group.advance("12s");
  expect(runners).toHaveLength(3);
  await group.advance("3m");
  expect(events).toEqual([
    "a starts",
    "a ends",
    "b starts",
    "b starts",
    "b ends",
    "ready",
    "ready",
  ]);
});

longTest("an instance that was frozen in a migration fails, and the others finish", async () => {
  const { group, runners, outcomes } = await deployed();
  await group.advance("1m");
  const [frozen = -1] = runners;
  await group.pause(frozen);
  await group.advance("5m");
  await group.resume(frozen);
  await group.advance("5m");
  expect(await Promise.all(outcomes)).toEqual(
    [0, 1, 2].map((instance) => (instance === frozen ? "rejected" : "resolved")),
  );
  expect(runners.filter((instance) => instance === frozen)).toHaveLength(1);
});
