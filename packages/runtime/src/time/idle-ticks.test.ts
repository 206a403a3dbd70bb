import { confStateOf, type Message } from "@quorate/core";
import { expect, test } from "vitest";
import { IdleTicks, type TickedNode } from "./idle-ticks.ts";

const options = { electionTimeoutTicks: 10, leaseReads: false };
const confState = { ...confStateOf([1, 2, 3]), learners: [4, 5, 6, 7, 8] };
const learner: TickedNode = {
  id: 4,
  role: "follower",
  leader: 1,
  confState,
  commitIndex: 9,
  lastIndex: 9,
};
const heartbeat: Message = {
  kind: "heartbeat",
  from: 1,
  to: 4,
  term: 1,
  commitIndex: 9,
  readRound: 0,
};

function idleStride(ticks: IdleTicks): number {
  ticks.stride(true);
  ticks.onTicks(10);
  return ticks.stride(true);
}

test("only an idle leader, and an idle learner among many, take several ticks at a time", () => {
  const leader: TickedNode = { ...learner, id: 1, role: "leader" };
  const all = [
    new IdleTicks(options, leader),
    new IdleTicks(options, learner),
    new IdleTicks(options, { ...learner, id: 2 }),
    new IdleTicks(options, { ...learner, confState: { ...confState, learners: [4] } }),
    new IdleTicks(options, { ...leader, lastIndex: 10 }),
    new IdleTicks({ ...options, leaseReads: true }, leader),
  ];
  expect(all.map(idleStride)).toEqual([2, 5, 1, 1, 1, 1]);
  expect(all.map((ticks) => ticks.stride(false))).toEqual([1, 1, 1, 1, 1, 1]);
});

test("such a learner's core gets no ticks for three election timeouts after a heartbeat", () => {
  const ticks = new IdleTicks(options, learner);
  expect([ticks.onTicks(29), ticks.onTicks(1), ticks.onTicks(1)]).toEqual([0, 0, 1]);
  ticks.onMessage(heartbeat);
  expect(ticks.onTicks(1)).toBe(0);
});

test("it gets them all once a candidate needs its vote", () => {
  const ticks = new IdleTicks(options, learner);
  ticks.onTicks(15);
  ticks.onMessage({ kind: "pre-vote", from: 2, to: 4, term: 2, last: { term: 1, index: 9 } });
  expect([ticks.onTicks(1), ticks.onTicks(1), idleStride(ticks)]).toEqual([16, 1, 1]);
});
