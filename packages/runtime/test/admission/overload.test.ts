import { at, type Entry, type NodeId, none } from "@quorate/core";
import { type Applied, exactlyOnce, explain, openSession } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import type { ProposalOptions } from "../../src/options/call.ts";
import { Cluster, type ClusterOptions, type Member, Watched } from "../cluster.ts";

/**
 * Three replicas whose state machines take 20 ms for a command, or else `callMs` for a call, without
 * blocking.
 */
async function slowGroup(options: ClusterOptions = {}, callMs?: () => number): Promise<Cluster> {
  const cluster = new Cluster(3, options);
  const machineOf = (id: NodeId) => ({
    async apply(entries: readonly Entry[]): Promise<Uint8Array[]> {
      await new Promise<void>(
        (done) => void cluster.clockOf(id).setTimer(callMs?.() ?? 20 * entries.length, done),
      );
      return entries.map(() => new Uint8Array());
    },
    query: (): string[] => [],
  });
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, { stateMachine: exactlyOnce(machineOf(id)) });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  await cluster.write(cluster.leader, "first");
  return cluster;
}

/** Three replicas that are twice `latencyMs` apart, and whose state machines take no time. */
async function distantGroup(options: ClusterOptions = {}, latencyMs = 10): Promise<Cluster> {
  const stateMachine = {
    apply: (entries: readonly Entry[]) => entries.map(() => new Uint8Array()),
    query: (): string[] => [],
  };
  const cluster = new Cluster(3, { segmentBytes: 1024 * 1024, stateMachine, ...options });
  cluster.latencyMs = latencyMs;
  for (const id of cluster.voters) await cluster.start(id);
  await cluster.untilLed();
  await cluster.run(1500);
  await cluster.write(cluster.leader, "first");
  return cluster;
}

const large = "x".repeat(10_000);

function burst(cluster: Cluster, member: Member, count: number, text = "x", timeoutMs?: number) {
  return Array.from({ length: count }, () => cluster.propose(member, text, timeoutMs));
}

/** Waits for `calls`, and returns the different ways in which they ended. */
async function endings(cluster: Cluster, calls: readonly Watched<Applied>[]): Promise<string[]> {
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  return [...new Set(calls.map(({ code }) => code))];
}

function expectInOrder(calls: readonly Watched<Applied>[]): void {
  const indexes = calls.flatMap((call) => (call.code === "resolved" ? call.value.index : []));
  expect(indexes).toEqual(indexes.toSorted((a, b) => a - b));
}

test("the excess of a burst is refused, and stays out of the log", async () => {
  const cluster = await slowGroup();
  const { replica } = cluster.leader;
  const before = replica.status().last.index;
  const calls = burst(cluster, cluster.leader, 1000);
  await cluster.run(3400);
  // The queue drains, so nobody has to act.
  expect(replica.status().overload).toBeUndefined();
  expect(await endings(cluster, calls)).toEqual(["resolved", "busy"]);
  const { length } = calls.filter(({ code }) => code === "resolved");
  expect(20 * length).toBeGreaterThanOrEqual(0.75 * 5000);
  expect(replica.status().last.index - before).toBe(length);
  expect(at(calls, 998).error).toBe(at(calls, 999).error);
  expectInOrder(calls);
  await cluster.run(1000);
  expect(explain(replica.status())).toEqual([]);
});

longTest(
  "a queue that does not drain is reported with its bottleneck, until it is gone",
  async () => {
    const cluster = await slowGroup();
    const { replica } = cluster.leader;
    for (let step = 0; step < 50; step++) {
      burst(cluster, cluster.leader, 25);
      await cluster.run(100);
    }
    const finding = explain(replica.status()).find(({ code }) => code === "overloaded");
    expect(finding?.message).toContain("the bottleneck is the state machine");
    await cluster.run(6000);
    expect(explain(replica.status())).toEqual([]);
  },
);

longTest("an overload of callers with a short timeout is reported, until it is gone", async () => {
  const cluster = await slowGroup();
  const { replica } = cluster.leader;
  for (let step = 0; step < 400; step++) {
    burst(cluster, cluster.leader, 2, "x", 200);
    await cluster.run(20);
    if (step >= 250) expect(replica.status().overload?.bottleneck).toBe("state-machine");
  }
  await cluster.run(2500);
  expect(explain(replica.status())).toEqual([]);
});

longTest("timeouts that are too short even for an idle group are no overload", async () => {
  const cluster = await slowGroup({}, () => 100);
  const calls: Watched<Applied>[] = [];
  for (let step = 0; step < 300; step++) {
    calls.push(...burst(cluster, cluster.leader, 4, "x", 50));
    await cluster.run(20);
    expect(cluster.leader.replica.status().overload).toBeUndefined();
  }
  expect(await endings(cluster, calls)).not.toContain("resolved");
});

test("callers with a short timeout get at most one unknown outcome for 50 successes", async () => {
  const cluster = await slowGroup();
  const calls: Watched<Applied>[] = [];
  for (let step = 0; step < 150; step++) {
    calls.push(...burst(cluster, cluster.leader, 5, "x", 250));
    await cluster.run(20);
  }
  await endings(cluster, calls);
  const countOf = (code: string, from = 0): number =>
    calls.slice(from).filter((call) => call.code === code).length;
  expect(countOf("resolved")).toBeGreaterThan(0.75 * 150);
  // The first commands enter before a call of `apply` has shown that they are costly.
  expect(countOf("deadline_exceeded")).toBeLessThanOrEqual(countOf("resolved") / 10);
  expect(countOf("deadline_exceeded", 25)).toBeLessThanOrEqual(countOf("resolved") / 50);
});

test("too many commands of one member do not shut out those of another", async () => {
  const cluster = await slowGroup();
  burst(cluster, cluster.leader, 1000, "x", 60_000);
  expect(await endings(cluster, burst(cluster, at(cluster.followers, 0), 20))).toEqual([
    "resolved",
  ]);
});

test("a renewal and a change of members pass a full queue", async () => {
  const cluster = await slowGroup({ proposalCountMax: 1000 });
  const { leader } = cluster;
  const calls = burst(cluster, leader, 1001, "x", 60_000);
  const options: ProposalOptions = { overtakes: true };
  await cluster.done(leader.replica.propose("renewal", options));
  await cluster.done(leader.replica.members.remove(at(cluster.followers, 0).id));
  expect([at(calls, 999).isSettled, at(calls, 1000).code]).toEqual([false, "busy"]);
});

longTest.each(["leader", "follower"])(
  "held commands of a %s keep their order in a handover",
  async (role) => {
    const cluster = await slowGroup();
    const { leader, followers } = cluster;
    const calls = burst(
      cluster,
      role === "leader" ? leader : at(followers, 0),
      300,
      "x".repeat(8000),
      20_000,
    );
    await cluster.run(500);
    await cluster.done(leader.replica.transferLeadership(at(followers, 1).id));
    expect(await endings(cluster, calls)).toEqual(["resolved"]);
    expectInOrder(calls);
  },
);

test("a session repeats no command that takes as long as those before it", async () => {
  const cluster = await slowGroup({}, () => 400);
  const { replica } = at(cluster.followers, 0);
  const session = await cluster.done(openSession(replica, { clock: cluster.clock }));
  for (const text of ["a", "b"]) await cluster.done(session.propose(text));
  await cluster.run(1000);
  const before = replica.status().last.index;
  await cluster.done(session.propose("x", { timeoutMs: 600 }));
  await cluster.run(1000);
  expect(replica.status().last.index - before).toBe(1);
});

test.each(["leader", "follower"])(
  "a session at a %s repeats no command that waits",
  async (role) => {
    const cluster = await slowGroup();
    const { replica } = role === "leader" ? cluster.leader : at(cluster.followers, 0);
    const session = await cluster.done(openSession(replica, { clock: cluster.clock }));
    const before = replica.status().last.index;
    const calls = Array.from({ length: 170 }, () => new Watched(session.propose("x")));
    expect(await endings(cluster, calls)).toEqual(["resolved"]);
    await cluster.run(2000);
    expect(replica.status().last.index - before).toBe(170);
  },
);

test("a leader whose entries are overdue takes no more", async () => {
  const cluster = await Cluster.ready(3);
  for (const { journal } of cluster.nodes) journal.holdsApplies = true;
  cluster.propose(cluster.leader, "hangs");
  await cluster.run(1500);
  expect(await endings(cluster, burst(cluster, cluster.leader, 1))).toEqual(["busy"]);
});

test("a follower refuses by itself what it cannot get to its leader", async () => {
  const cluster = await Cluster.ready(3);
  const follower = at(cluster.followers, 0);
  cluster.hub.meddle(({ from }) => (from === follower.id ? 0 : 1));
  const calls = burst(cluster, follower, 40, "x".repeat(100_000));
  await endings(cluster, calls);
  expect(calls.filter(({ code }) => code === "busy").length).toBeGreaterThan(25);
});

test("a follower that stops hearing its leader remembers what it has forwarded", async () => {
  const cluster = await Cluster.ready(3);
  const follower = at(cluster.followers, 0);
  const { leader } = cluster;
  const lost = new Set(["raft", "forward-result"]);
  cluster.hub.meddle(({ to, frame }) => (to === follower.id && lost.has(frame.type) ? 0 : 1));
  const calls = burst(cluster, follower, 40, "x".repeat(100_000), 30_000);
  await cluster.until(() => follower.replica.status().leader === none);
  const { last } = leader.replica.status();
  lost.delete("raft");
  await cluster.until(() => follower.replica.status().leader !== none);
  await cluster.run(10);
  expect(leader.replica.status().last).toEqual(last);
  cluster.hub.meddle(() => 1);
  await endings(cluster, calls);
});

test.each([0, 1])(
  "no held command passes those that are on their way to a former leader (%d)",
  async (place) => {
    const cluster = await distantGroup();
    const { leader, followers } = cluster;
    const calls = burst(cluster, at(followers, 0), 200, large);
    await cluster.done(leader.replica.transferLeadership(at(followers, place).id));
    expect(await endings(cluster, calls)).toEqual(["resolved"]);
    expectInOrder(calls);
  },
);

longTest("an idle group takes a burst with a short timeout", async () => {
  const cluster = await distantGroup();
  expect(await endings(cluster, burst(cluster, cluster.leader, 100, large, 100))).toEqual([
    "resolved",
  ]);
});

longTest("held commands wait while the disk's backlog is at its limit", async () => {
  const cluster = await distantGroup({ unpersistedBytesMax: 1024 * 1024 });
  expect(await endings(cluster, burst(cluster, cluster.leader, 200, large))).toEqual(["resolved"]);
});

longTest.each([
  ["lone commands", [1, 1]],
  ["small batches", [1, 2, 2]],
])("slow calls of the past, with %s, do not get a burst refused", async (_, counts) => {
  const cost = { ms: 20 };
  const cluster = await slowGroup({}, () => cost.ms);
  const { leader } = cluster;
  cost.ms = 4500;
  for (const count of counts) await endings(cluster, burst(cluster, leader, count, "x", 30_000));
  cost.ms = 20;
  await cluster.run(10_000);
  expect(await endings(cluster, burst(cluster, cluster.leader, 100, "x", 1000))).toEqual([
    "resolved",
  ]);
});

longTest("a large command is not judged by the cost of the small ones before it", async () => {
  const cluster = await slowGroup({ segmentBytes: 1024 * 1024 });
  const calls = [
    ...burst(cluster, cluster.leader, 100),
    cluster.propose(cluster.leader, "x".repeat(300_000)),
  ];
  expect(await endings(cluster, calls)).toEqual(["resolved"]);
});

longTest("frequent bursts that wait only briefly are no overload", async () => {
  const cluster = await distantGroup();
  for (let step = 0; step < 140; step++) {
    burst(cluster, cluster.leader, step % 16 === 0 ? 1000 : 1);
    await cluster.run(25);
  }
  expect(explain(cluster.leader.replica.status())).toEqual([]);
});

test("commands that were held while their process was blocked still get their turn", async () => {
  const cluster = await Cluster.ready(1, { segmentBytes: 1024 * 1024 });
  const { leader } = cluster;
  // Each other timeout starts the time of the commands before it.
  const calls = [5000, 5001].flatMap((ms) => burst(cluster, leader, 600, "x", ms));
  cluster.clockOf(leader.id).block(4200);
  expect(await endings(cluster, calls)).toEqual(["resolved"]);
});

test.each([
  [300, 5000],
  [600, 1500],
])("at %d ms for a call, a first burst of %d is applied", async (callMs, count) => {
  const cluster = await slowGroup({}, () => callMs);
  expect(await endings(cluster, burst(cluster, cluster.leader, count))).toEqual(["resolved"]);
});

longTest(
  "after an outage, a follower does not go on forwarding commands that are about to expire",
  async () => {
    const cluster = await distantGroup({}, 150);
    const follower = at(cluster.followers, 0);
    const offer = async (ms: number): Promise<Watched<Applied>[]> => {
      const calls: Watched<Applied>[] = [];
      for (let passedMs = 0; passedMs < ms; passedMs += 50) {
        calls.push(...burst(cluster, follower, 6, "x".repeat(100_000), 3000));
        await cluster.run(50);
      }
      return calls;
    };
    cluster.hub.isolate(follower.id);
    await cluster.run(3000);
    const calls = await offer(3500);
    cluster.hub.rejoin(follower.id);
    calls.push(...(await offer(5000)));
    await endings(cluster, calls);
    const countOf = (code: string): number => calls.filter((call) => call.code === code).length;
    expect(countOf("resolved")).toBeGreaterThan(30);
    expect(countOf("deadline_exceeded")).toBeLessThan(20);
  },
);
