import { type ErrorCode, RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { Trace } from "../../engine/trace.ts";
import { Deadline, refusalDefect } from "./settlement.ts";
import { SkewedClock } from "../ports/skewed-clock.ts";
import { type Life, Timeline } from "../ports/timeline.ts";

test.each<readonly [Parameters<typeof refusalDefect>[0], ErrorCode, ErrorCode]>([
  ["write", "leadership_lost", "not_leader"],
  ["read", "unavailable", "deadline_exceeded"],
  ["change", "change_pending", "stale_ready"],
  ["transfer", "transfer_failed", "transferring"],
  ["snapshot", "snapshot_failed", "leader_not_ready"],
])("a %s may fail with %s, and not with %s", (request, allowed, forbidden) => {
  expect(refusalDefect(request, new RaftError(allowed, ""))).toBeUndefined();
  const defect = refusalDefect(request, new RaftError(forbidden, "why"));
  expect(defect?.message).toContain(`a ${request} is rejected with ${forbidden}: why`);
});

test("a call may end late only if its process could not end it in time", async () => {
  const timeline = new Timeline(new Trace(undefined));
  const life: Life = { node: 1, isAlive: true, isPaused: false };
  const clock = new SkewedClock(timeline, life, 1);
  const pass = async (ms: number): Promise<void> => {
    timeline.add(ms * 1000, "world", () => {});
    await timeline.advance();
  };
  const deadline = new Deadline(clock, 100);
  await pass(103);
  expect(deadline.defect).toBeUndefined();
  await pass(7);
  expect(deadline.defect?.message).toContain("a call with a timeout of 100 ms ended 10 ms late");
  // It was paused until now.
  clock.resume();
  expect(deadline.defect).toBeUndefined();
  await pass(10);
  expect(deadline.defect).toBeDefined();
  clock.jump(1_000_000);
  expect(deadline.defect).toBeUndefined();
});

test.for([
  { isProposal: true, endMs: 180 },
  { isProposal: false, endMs: 100 },
])(
  "a pause in the turn of a call postpones only the end of a proposal: %o",
  async ({ isProposal, endMs }) => {
    const timeline = new Timeline(new Trace(undefined));
    const clock = new SkewedClock(timeline, { node: 1, isAlive: true, isPaused: false }, 1);
    const passUntil = async (ms: number): Promise<void> => {
      timeline.add(ms * 1000 - timeline.now, "world", () => {});
      await timeline.advance();
    };
    const deadline = new Deadline(clock, 100, { isProposal });
    clock.onPause();
    await passUntil(80);
    clock.resume();
    await passUntil(endMs);
    expect(deadline.defect).toBeUndefined();
    await passUntil(endMs + 10);
    expect(deadline.defect?.message).toContain("ended 10 ms late");
  },
);
