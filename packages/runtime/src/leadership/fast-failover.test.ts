import { confStateOf, type Message, type NodeId, none } from "@quorate/core";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { FastFailover } from "./fast-failover.ts";
import { ManualClock } from "../testing/manual-clock.ts";

const promise: Message = {
  kind: "pre-vote-response",
  from: 1,
  to: 3,
  term: 2,
  granted: true,
};

/**
 * A fast failover on node 1 that follows node 2, with an election timeout of a second, and shortest waits.
 */
class Bench {
  readonly clock = new ManualClock();
  readonly campaigns: number[] = [];
  readonly guard = { isAtRest: false };
  readonly node = {
    leader: 2,
    term: 1,
    confState: confStateOf([1, 2, 3, 4, 5]),
    forgetLeader: (): NodeId => {
      const { leader } = this.node;
      this.node.leader = none;
      return leader;
    },
    campaign: () => this.campaigns.push(this.clock.now()),
  };
  readonly failover: FastFailover;

  constructor(leaseReads = false, liveness?: object) {
    const options = { earlyElections: true, leaseReads, tickMs: 100, electionTimeoutTicks: 10 };
    this.failover = new FastFailover(
      fakeComponents({
        options: { ...options, liveness, random: { uint32: () => 0 } },
        node: this.node,
        clock: this.clock,
        disk: { guard: this.guard },
        leadership: { own: { isFrozen: false } },
      }),
    );
  }
}

test("campaigns after a leader is gone are ever further apart, and then left to the election timer", () => {
  const bench = new Bench();
  bench.failover.onPeerGone(2);
  bench.clock.advance(10_000);
  expect(bench.campaigns).toEqual([10, 30, 70, 150, 310, 630]);
  expect(bench.clock.timerCount).toBe(0);
});

test.each<[string, Bench, "onPeerGone" | "onLeaderSilent", number]>([
  ["at once if the leader's process has ended", new Bench(), "onPeerGone", 0],
  ["after a wait if the leader is only silent", new Bench(), "onLeaderSilent", 10],
  ["after the leases have run out", new Bench(true), "onPeerGone", 1010],
  ["after a wait if it is a copy on a host", new Bench(false, {}), "onPeerGone", 10],
])("one of three voters campaigns %s", (_, bench, report, firstMs) => {
  bench.node.confState = confStateOf([1, 2, 3]);
  bench.failover[report](2);
  bench.clock.advance(2000);
  expect(bench.campaigns[0]).toBe(firstMs);
});

test("whoever has promised its vote to another node waits once more", () => {
  const bench = new Bench();
  bench.failover.onPeerGone(2);
  bench.clock.advance(9);
  bench.failover.onSent([{ ...promise, granted: false }, promise]);
  bench.clock.advance(19);
  expect(bench.campaigns).toEqual([]);
  bench.clock.advance(1);
  expect(bench.campaigns).toEqual([29]);
  // A refusal promises nothing.
  bench.failover.onSent([{ ...promise, granted: false }]);
  bench.clock.advance(40);
  expect(bench.campaigns).toEqual([29, 69]);
});

test("many promises leave it to the election timer, and the next end of that leader counts again", () => {
  const bench = new Bench();
  bench.failover.onPeerGone(2);
  for (let count = 0; count < 40; count++) bench.failover.onSent([promise]);
  bench.clock.advance(1000);
  expect(bench.clock.timerCount).toBe(0);
  expect(bench.campaigns).toEqual([]);
  bench.node.leader = 2;
  bench.failover.onPeerGone(2);
  bench.clock.advance(10);
  expect(bench.campaigns).toEqual([1010]);
});

test("a term that has begun gets a quarter of the election timeout before another may", () => {
  const bench = new Bench();
  bench.failover.onPeerGone(2);
  bench.node.term = 2;
  bench.clock.advance(259);
  expect(bench.campaigns).toEqual([]);
  bench.clock.advance(1);
  expect(bench.campaigns).toEqual([260]);
});

test("a promise or a term that took long to come about gets twice that long", () => {
  const promised = new Bench();
  promised.failover.onPeerGone(2);
  promised.clock.pause(100);
  promised.failover.onSent([promise]);
  promised.clock.advance(500);
  expect(promised.campaigns).toEqual([300]);
  const bench = new Bench();
  bench.failover.onPeerGone(2);
  bench.clock.pause(200);
  bench.node.term = 2;
  bench.clock.advance(1000);
  expect(bench.campaigns).toEqual([600]);
});

test("a node whose disk could not store a vote does not campaign until it can", () => {
  const bench = new Bench();
  bench.guard.isAtRest = true;
  bench.failover.onPeerGone(2);
  bench.clock.advance(100);
  expect(bench.campaigns).toEqual([]);
  bench.guard.isAtRest = false;
  bench.clock.advance(50);
  expect(bench.campaigns).toEqual([150]);
});

test("a leader that is heard from again, or another one, ends it", () => {
  const bench = new Bench();
  bench.failover.onPeerGone(2);
  bench.node.leader = 2;
  bench.clock.advance(10_000);
  expect(bench.campaigns).toEqual([]);
  const leasing = new Bench(true);
  leasing.failover.onPeerGone(2);
  expect(leasing.node.leader).toBe(2);
  leasing.node.leader = 3;
  leasing.clock.advance(10_000);
  expect(leasing.campaigns).toEqual([]);
});
