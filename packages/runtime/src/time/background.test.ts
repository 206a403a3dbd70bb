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
