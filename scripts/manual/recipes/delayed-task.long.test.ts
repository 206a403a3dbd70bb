import type { Store } from "quorate";
import { expect, onTestFinished, test, vi } from "vitest";
import { addTask, runTasks } from "../../../examples/recipes/delayed-task.ts";
import { recipeGroup } from "./group.ts";

/**
 * Three instances that run tasks. The first attempt at "throws" throws, and that at "hangs" hangs.
 * A task below "slow/" takes seven seconds, and heeds its signal.
 */
async function running() {
  const group = await recipeGroup();
  const startMs = group.now;
  const runs: { id: string; second: number; instance: number }[] = [];
  const start = (store: Store, instance: number) =>
    runTasks(store, async ({ id }, signal) => {
      const isFirst = runs.every((run) => run.id !== id);
      runs.push({ id, second: Math.floor((group.now - startMs) / 1000), instance });
      if (isFirst && id === "throws") throw new Error("on purpose");
      if (isFirst && id === "hangs") await group.sleep("1d");
      if (id.startsWith("slow/")) {
        await group.sleep("7s");
        signal.throwIfAborted();
      }
    });
  group.stores.forEach(start);
  const add = (id: string, second: number) =>
    addTask(group.stores[0], startMs + 1000 * second, { id, data: null });
  return { group, runs, start, add };
}

test("a time in microseconds is refused, since its task would run at once", async () => {
  const { group, add } = await running();
  await expect(add("far", group.now)).rejects.toThrow("milliseconds");
});

test("a task that was added twice runs once and on time, after a deploy", async () => {
  const { group, runs, start, add } = await running();
  await Promise.all([add("late", 61), add("late", 61), add("early", 60)]);
  for (const [instance, store] of group.stores.entries()) {
    await group.restart(instance);
    start(store, instance);
  }
  await group.advance("90s");
  expect(runs).toMatchObject([
    { id: "early", second: 60 },
    { id: "late", second: 65 },
  ]);
  expect(await group.stores[0].count("tasks/")).toBe(0);
});

test("a task that was due while all instances were down runs when they are back", async () => {
  const { group, runs, start, add } = await running();
  await add("due", 60);
  for (const instance of [0, 1, 2]) await group.crash(instance);
  await group.advance("1h");
  for (const instance of [0, 1, 2]) await group.restart(instance);
  group.stores.forEach(start);
  await group.advance("30s");
  expect(runs).toMatchObject([{ id: "due" }]);
});

test("a task whose instance crashes runs again elsewhere, after the tasks behind it", async () => {
  const { group, runs, add } = await running();
  await Promise.all([add("hangs", 9), add("next", 10)]);
  await group.advance("11s");
  await group.crash(runs[0]?.instance ?? -1);
  await group.advance("320s");
  expect(runs).toMatchObject([{ id: "hangs" }, { id: "next" }, { id: "hangs", second: 310 }]);
});

test("tasks that throw or hang come back, and hold up the others for a minute at most", async () => {
  const { group, runs, add } = await running();
  await Promise.all([add("throws", 8), add("hangs", 9), add("next", 10)]);
  await group.advance("320s");
  expect(runs.slice(0, 3)).toMatchObject([
    { id: "throws", second: 10 },
    { id: "hangs", second: 10 },
    { id: "next", second: 70 },
  ]);
  expect(runs.slice(3).map(({ id }) => id)).toEqual(["hangs", "throws"]);
});

test("a backlog of healthy tasks that outlasts the job's timeout runs each task once", async () => {
  const { group, runs, add } = await running();
  // The recipe measures its run with `Date.now`, which must follow the group's virtual time.
  const now = vi.spyOn(Date, "now").mockImplementation(() => group.now);
  onTestFinished(() => now.mockRestore());
  const ids = Array.from({ length: 12 }, (_, number) => `slow/${number + 10}`);
  await Promise.all(ids.map((id) => add(id, 9)));
  await group.advance("150s");
  expect(runs.map(({ id }) => id)).toEqual(ids);
  expect(await group.stores[0].count("tasks/")).toBe(0);
});
