import { type Replica, setInner } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test, vi } from "vitest";
import type { GroupRecord } from "../catalog/state.ts";
import { LeaderReturn } from "./leader-return.ts";
import { Semaphore } from "./semaphore.ts";

const electionMs = 1000;

test.each([
  [
    "is returned if it was won without a pre-vote, just after a frame of the leader",
    undefined,
    [[1]],
  ],
  ["is returned if only an earlier one was handed over", { from: 1, term: 1 }, [[1]]],
  ["stays if the leader has just handed it over", { from: 1, term: 2 }, []],
  [
    "is returned if the leader has handed it over for a cut link",
    { from: 1, term: 2, reason: "unreachable" },
    [[1]],
  ],
])("a leadership %s", async (_, handOver, transfers) => {
  const clock = new ManualClock();
  const offerLeadership = vi.fn(() => new Promise<never>(() => {}));
  const status = () => ({
    leaderHeard: { leader: 1, agoMs: 10 },
    handOver,
    lastHandover: handOver !== undefined && "reason" in handOver ? handOver : undefined,
    connected: [1, 3],
    progress: [{ id: 1, kind: "replicate" }],
  });
  const replica = { id: 2, status } as unknown as Replica<unknown, unknown>;
  setInner(replica, { offerLeadership });
  const deps = {
    clock,
    electionMs,
    transfers: new Semaphore(1),
    isAlive: () => true,
    returnWaitMs: () => 0,
  };
  const leaderReturn = new LeaderReturn(replica, deps);
  const copies = [1, 2, 3].map((node) => ({ node }));
  leaderReturn.follow({ leader: 1, copies } as unknown as GroupRecord);
  for (const role of ["candidate", "leader"] as const) {
    leaderReturn.onEvent({ kind: "role-changed", role, term: 3 });
  }
  clock.advance(100 * electionMs);
  await Promise.resolve();
  expect(offerLeadership.mock.calls).toEqual(transfers);
});
