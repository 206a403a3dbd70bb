import { confStateOf, type Message, newEntry, RaftNode, type Status } from "@quorate/core";
import { expect, test } from "vitest";
import { Transfers } from "./transfers.ts";

const follower: Status = { ...new RaftNode(1, [2, 3]).status(), term: 2, leader: 2 };
const leader: Status = { ...follower, role: "leader", leader: 1 };
const handing: Status = { ...leader, transferTarget: 3 };
const timeoutNow: Message = { kind: "timeout-now", from: 2, to: 1, term: 2 };

test("a leader that hands over takes no commands", () => {
  const checker = new Transfers({});
  const command = newEntry({ term: 2, index: 1 }, "command");
  checker.appended(leader, [command], 0);
  checker.appended(handing, [command], 1);
  expect(() => checker.appended(handing, [command], 0)).toThrow("takes a command");
});

test("a leader does not hand over for more than an election timeout", () => {
  const checker = new Transfers({ electionTimeoutTicks: 2 });
  const tick = (status: Status): void => {
    checker.ticked(status);
    checker.stepped(status, status);
  };
  checker.stepped(leader, handing);
  tick(handing);
  expect(() => tick(handing)).toThrow("hands over for ever");
  tick(leader);
  checker.stepped(leader, handing);
  tick(handing);
  checker.started(follower);
  checker.stepped(leader, handing);
  tick(handing);
});

test("a leader hands over to a voter, for as long as that is one", () => {
  const checker = new Transfers({});
  checker.stepped(leader, handing);
  const without = { ...handing, voters: [1, 2] };
  expect(() => checker.stepped(handing, without)).toThrow("to one that cannot lead");
});

test("who is asked to take over campaigns, if it may", () => {
  const checker = new Transfers({});
  checker.received(follower, { ...follower, term: 3, role: "candidate" }, timeoutNow);
  expect(() => checker.received(follower, follower, timeoutNow)).toThrow("does not campaign");
  checker.received({ ...follower, term: 3 }, { ...follower, term: 3 }, timeoutNow);
  const learner = { ...follower, confState: { ...confStateOf([2, 3]), learners: [1] } };
  checker.received(learner, learner, timeoutNow);
  const behind = { ...follower, commitIndex: 1 };
  checker.received(behind, behind, timeoutNow);
});

test("nobody is loyal to a leader that wants another", () => {
  const checker = new Transfers({});
  const last = { term: 1, index: 1 };
  const request: Message = { kind: "request-vote", from: 3, to: 1, term: 3, last };
  checker.received(follower, follower, request);
  const wanted: Message = { ...request, transfer: true };
  checker.received(follower, { ...follower, term: 3 }, wanted);
  expect(() => checker.received(follower, follower, wanted)).toThrow(
    "ignores whom its leader wants",
  );
});
