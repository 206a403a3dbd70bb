import { expect, test } from "vitest";
import { promiseJobsDone } from "../../test/promise-jobs.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { Attempts } from "./attempts.ts";

test("Attempts does not pause beyond the deadline of a call", async () => {
  const clock = new ManualClock();
  const attempts = new Attempts({
    replica: { propose: () => expect.unreachable() },
    clock,
    retryMs: 20,
  });
  let isOver = false;
  void attempts.pause({ deadline: clock.now() + 5, signal: undefined }).then(() => (isOver = true));
  clock.advance(5);
  await promiseJobsDone();
  expect(isOver).toBe(true);
});
