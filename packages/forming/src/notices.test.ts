import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { Notices } from "./notices.ts";
import { waitFor } from "./rules/view.ts";

test("the time without a leader in one group does not count against the next", () => {
  const clock = new ManualClock();
  const codes: string[] = [];
  const notices = new Notices(
    clock,
    ({ code }) => codes.push(code),
    () => {},
  );
  notices.onWait(waitFor("no-majority", 5000, "the old group has no leader"));
  clock.advance(5000);
  notices.emit({ kind: "continued", origin: "new", id: 4, other: "old" });
  notices.onWait(waitFor("no-majority", 5000, "the new group has no leader"));
  expect(codes).toEqual(["log_lost"]);
});

test("a pause of the process does not count as waiting", () => {
  const clock = new ManualClock();
  const reasons: string[] = [];
  const notices = new Notices(
    clock,
    ({ reason }) => reasons.push(reason),
    () => {},
  );
  const wait = waitFor("electing", 10_000, "there is no leader");
  notices.onWait(wait);
  // A development server blocks its event loop while it compiles.
  clock.advance(60_000);
  notices.onWait(wait);
  expect(reasons).toEqual([]);
  for (let second = 0; second < 10; second++) {
    clock.advance(1000);
    notices.onWait(wait);
  }
  expect(reasons).toEqual(["there is no leader"]);
});
