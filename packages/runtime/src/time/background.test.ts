import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { BackgroundTasks } from "./background.ts";

test("a task may read the status in order to say whether it is still wanted", () => {
  const tasks = new BackgroundTasks({ now: () => 0 });
  let isWanted = true;
  tasks.task("release-state").fail(new RaftError("busy", "failed"), 0, () => {
    tasks.failing();
    return isWanted;
  });
  expect(tasks.failing()).toHaveLength(1);
  isWanted = false;
  expect(tasks.failing()).toBeUndefined();
});

test("a pause of the process is not taken for a task that hangs", () => {
  let now = 0;
  const tasks = new BackgroundTasks({ now: () => now });
  void tasks.task("compact-log").watch("the disk", 1000, new Promise(() => {}));
  now += 60_000;
  expect(tasks.failing()).toBeUndefined();
  for (let tick = 0; tick < 10; tick++) {
    now += 100;
    tasks.checkWaits();
  }
  expect(tasks.failing()).toMatchObject([{ name: "compact-log", forMs: 61_000 }]);
});
