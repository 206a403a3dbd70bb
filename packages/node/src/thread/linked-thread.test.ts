import { expect, test } from "vitest";
import { GuestClock } from "../system/clock.ts";
import { LinkedThread } from "./linked-thread.ts";

test("what Node.js says on a thread's own port is not taken for the start of its link", async () => {
  const program = `
    require("node:worker_threads").parentPort.postMessage({ "watch:require": ["a.js"] });
    throw new Error("the program is broken");`;
  const starting = LinkedThread.start(program, new GuestClock(), undefined);
  await expect(starting).rejects.toThrow("the program is broken");
});
