import { type Message, RaftNode, type RaftOptions } from "@quorate/core";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { ElectionQueue } from "./election-queue.ts";
import { ElectionTurn } from "./election-turn.ts";

/** Node 1 of three on a host that has no capacity for elections until `makeCapacity` is called. */
function newCopy(raft: RaftOptions, areOthersAway = false) {
  const clock = new ManualClock();
  const queue = new ElectionQueue(clock, { tickMs: 100, electionTimeoutTicks: 10 });
  const newOther = () => ({ isWaiting: true, onTurn: () => true });
  const fill = (): void => {
    while (queue.take(newOther()));
  };
  const node = new RaftNode(1, [2, 3], raft);
  const components = fakeComponents({
    node,
    options: { raft, electionTimeoutTicks: 10 },
    network: { isAway: () => areOthersAway },
    leadership: { own: { isFrozen: false } },
    disk: { guard: { isAtRest: false } },
  });
  const turn = new ElectionTurn(components, queue);
  /** Returns the kinds of the messages that leave. */
  const pump = (): Message["kind"][] => {
    const ready = node.ready();
    const made = [...ready.messages, ...ready.messagesAfterPersist];
    const sent = made.filter((message) => !turn.withholds(message));
    turn.onSent(sent);
    node.advance(ready);
    return sent.map(({ kind }) => kind);
  };
  /** Gives the copy the ticks of two election timeouts, while the clock of the queue stands still. */
  const timeOut = (): Message["kind"][] =>
    Array.from({ length: 20 }).flatMap(() => {
      if (!turn.holdsTick()) node.tick();
      return pump();
    });
  const makeCapacity = (): void => {
    clock.advance(200);
    queue.advance();
  };
  fill();
  return { clock, node, turn, fill, pump, timeOut, makeCapacity };
}

const request = { from: 2, to: 1, term: 1, last: { term: 0, index: 0 } } as const;

test.each([
  [true, "pre-vote"],
  [false, "request-vote"],
])("with preVote %s, a copy uses its turn however late its process is", (preVote, kind) => {
  const { clock, turn, fill, timeOut, makeCapacity } = newCopy({ preVote });
  expect(timeOut()).toEqual([]);
  expect(turn.isWaiting).toBe(true);
  makeCapacity();
  clock.advance(1000);
  fill();
  expect(turn.isWaiting).toBe(false);
  expect(timeOut()).toEqual([kind, kind]);
  expect(timeOut()).toEqual([]);
});

test.each([
  [true, "pre-vote"],
  [false, "request-vote"],
] as const)("with preVote %s, a waiting copy answers a rival, and lets it win", (preVote, kind) => {
  const { node, turn, pump, timeOut, makeCapacity } = newCopy({ preVote });
  timeOut();
  node.step({ kind, ...request });
  expect(pump()).toEqual([`${kind}-response`]);
  expect(turn.isWaiting).toBe(false);
  makeCapacity();
  expect(pump()).toEqual([]);
  expect(timeOut()).toContain(kind);
});

test("a pre-vote that cannot reach a majority needs no turn", () => {
  expect(newCopy({}, true).timeOut()).toContain("pre-vote");
});

test("without preVote, a copy that cannot reach a majority only takes a turn that is spare", () => {
  const { turn, timeOut, makeCapacity } = newCopy({ preVote: false }, true);
  expect(timeOut()).toEqual([]);
  expect(turn.isWaiting).toBe(false);
  makeCapacity();
  expect(timeOut()).toContain("request-vote");
});

test("without preVote, a copy that waits does not stay loyal to a leader that is gone", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { node, timeOut } = newCopy({ preVote: false, seed });
    node.step({ kind: "heartbeat", from: 3, to: 1, term: 1, commitIndex: 0, readRound: 0 });
    timeOut();
    node.step({ kind: "request-vote", ...request, term: 5 });
    expect(node.status().vote, `seed ${seed}`).toBe(2);
  }
});

test.each([true, false])(
  "with preVote %s, a waiting copy that votes in its present term lets its turn pass",
  (preVote) => {
    const { node, turn, pump, timeOut, makeCapacity } = newCopy({ preVote });
    node.step({ kind: "pre-vote-response", from: 3, to: 1, term: 1, granted: false });
    pump();
    timeOut();
    expect([node.term, turn.isWaiting]).toEqual([1, true]);
    node.step({ kind: "request-vote", ...request });
    expect(turn.isWaiting).toBe(false);
    expect(pump()).toEqual(["request-vote-response"]);
    makeCapacity();
    expect(pump()).toEqual([]);
    expect(timeOut()).toContain(preVote ? "pre-vote" : "request-vote");
  },
);

test("without preVote, a waiting copy whose timeout has grown lets its turn pass", () => {
  const { node, turn, fill, pump, timeOut, makeCapacity } = newCopy({ preVote: false });
  node.campaign();
  pump();
  fill();
  timeOut();
  expect(turn.isWaiting).toBe(true);
  // A request that comes after its sender's refusal has waited for a slow disk.
  node.step({ kind: "request-vote-response", from: 2, to: 1, term: 1, granted: false });
  node.step({ kind: "request-vote", ...request, last: { term: 1, index: 1 } });
  pump();
  makeCapacity();
  expect(pump()).toEqual([]);
});
