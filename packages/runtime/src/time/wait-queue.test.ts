import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { WaitQueue } from "./wait-queue.ts";

const nothing = (): undefined => undefined;

test("a full queue delays its refusals, but only until it is empty", async () => {
  const [clock, queue] = [new ManualClock(), new WaitQueue()];
  const removers = Array.from({ length: 65_536 }, () => queue.add(nothing, nothing, nothing));
  const refused = queue.refusal("a test", clock);
  removers.pop()?.();
  expect(clock.timerCount).toBe(1);
  for (const remove of removers) remove();
  expect(clock.timerCount).toBe(0);
  await expect(refused).rejects.toMatchObject({ code: "busy" });
});
