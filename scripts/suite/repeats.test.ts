import { expect, test } from "vitest";
import { skipRepeats } from "./repeats.ts";

test("skipRepeats skips and marks what would run and is not long, at any depth", () => {
  const tasks = [
    { mode: "run", meta: {} },
    { mode: "run", meta: { isLong: true } },
    { mode: "todo", meta: {} },
  ];
  const group = { mode: "run", meta: {}, tasks };
  skipRepeats({ mode: "run", meta: {}, tasks: [group] });
  expect(group.mode).toBe("run");
  expect(tasks).toEqual([
    { mode: "skip", meta: { isRepeat: true } },
    { mode: "run", meta: { isLong: true } },
    { mode: "todo", meta: {} },
  ]);
});
