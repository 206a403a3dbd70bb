import { at, type Entry, type NodeId } from "@quorate/core";
import { type Clock, explain } from "@quorate/runtime";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterOptions, type Member, Watched } from "../cluster.ts";

/** What the state machine of one node costs, in milliseconds. It blocks its process meanwhile. */
interface Costs {
  commandMs: number;
  callMs: number;
  queryMs: number;
  callCount: number;
}

/** Three replicas with default options, whose state machines take the time that `costs` has for them. */
async function blocking(given: Partial<Costs>): Promise<{ cluster: Cluster; costs: Costs[] }> {
  const cluster = new Cluster(3);
  const costs = cluster.voters.map(() => ({
    commandMs: 0,
    callMs: 0,
    queryMs: 0,
    callCount: 0,
    ...given,
  }));
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, optionsOf(cluster, id, at(costs, id - 1)));
  }
  await cluster.untilLed();
  await cluster.run(1500);
  return { cluster, costs };
}

function optionsOf(cluster: Cluster, id: NodeId, costs: Costs): ClusterOptions {
  const own = () => cluster.clockOf(id);
  const block = (ms: number): void => void (ms > 0 && own().block(own().blockedMs + ms));
  // The process has already lived through the time for which it is blocked.
  const clock: Clock = {
    now: () => own().now() + own().blockedMs,
    wall: () => own().wall() + own().blockedMs,
    setTimer: (ms, callback) => own().setTimer(ms + own().blockedMs, callback),
    defer: (callback) => own().defer(callback),
  };
  const apply = (entries: readonly Entry[]): Uint8Array[] => {
    costs.callCount++;
    block(costs.callMs + costs.commandMs * entries.length);
    return entries.map(() => new Uint8Array());
  };
  const query = (): string[] => {
    block(costs.queryMs);
    return [];
  };
  return { clock, stateMachine: { apply, query } };
}

/** Waits for `count` calls, and returns the different ways in which they ended. */
async function endings(
  cluster: Cluster,
  count: number,
  call: () => Watched<unknown>,
): Promise<string[]> {
  const calls = Array.from({ length: count }, call);
  await cluster.until(() => calls.every(({ isSettled }) => isSettled), 5);
  return [...new Set(calls.map(({ code }) => code))];
}

const termOf = (cluster: Cluster): number =>
  Math.max(...cluster.nodes.map(({ replica }) => replica.status().term));
const findingsOf = ({ replica }: Member): string[] =>
  explain(replica.status()).map(({ code }) => code);

describe("a state machine that blocks", () => {
  test("keeps its leader through a burst of commands", async () => {
    const { cluster } = await blocking({ commandMs: 5 });
    const term = termOf(cluster);
    expect(await endings(cluster, 600, () => cluster.propose(cluster.leader, "x"))).toEqual([
      "resolved",
    ]);
    await cluster.run(4000);
    expect(termOf(cluster)).toBe(term);
  });

  longTest("keeps its leader through costly commands after a burst of cheap ones", async () => {
    const { cluster, costs } = await blocking({});
    const term = termOf(cluster);
    for (const commandMs of [0, 5]) {
      for (const own of costs) own.commandMs = commandMs;
      await endings(cluster, 600, () => cluster.propose(cluster.leader, "x"));
      await cluster.run(4000);
    }
    expect(termOf(cluster)).toBe(term);
  });

  test("keeps its leader through a burst of queries", async () => {
    const { cluster } = await blocking({ queryMs: 5 });
    const term = termOf(cluster);
    expect(await endings(cluster, 600, () => cluster.ask(cluster.leader))).toEqual(["resolved"]);
    await cluster.run(4000);
    expect(termOf(cluster)).toBe(term);
  });

  test("gets a burst in one call if its cost is for each call", async () => {
    const { cluster, costs } = await blocking({ callMs: 200 });
    const { leader } = cluster;
    await endings(cluster, 600, () => cluster.propose(leader, "x"));
    const own = at(costs, leader.id - 1);
    own.callCount = 0;
    expect(await endings(cluster, 600, () => cluster.propose(leader, "x"))).toEqual(["resolved"]);
    expect(own.callCount).toBe(1);
  });

  longTest.each(["leader", "follower"])(
    "holds back the callers of the %s if all are too slow",
    async (role) => {
      const { cluster } = await blocking({ commandMs: 20 });
      const { leader } = cluster;
      const member = role === "leader" ? leader : at(cluster.followers, 0);
      const term = termOf(cluster);
      await cluster.write(member, "first");
      for (let round = 0; round < 3; round++) {
        const calls = Array.from({ length: 400 }, () => cluster.propose(member, "x"));
        await cluster.run(3000, 5);
        expect(findingsOf(leader)).toContain("apply_slow");
        await cluster.until(() => calls.every(({ isSettled }) => isSettled), 5);
        expect([...new Set(calls.map(({ code }) => code))]).toEqual(["resolved", "busy"]);
        expect(at(calls, 399).error.message).toContain("waiting for the state machine");
      }
      await cluster.run(1000);
      expect(findingsOf(leader)).toEqual([]);
      expect(termOf(cluster)).toBe(term);
    },
  );

  longTest("makes way for a voter that is much faster", async () => {
    const { cluster, costs } = await blocking({});
    const { leader } = cluster;
    at(costs, leader.id - 1).commandMs = 50;
    await cluster.write(leader, "first");
    expect(await endings(cluster, 600, () => cluster.propose(leader, "x", 15_000))).toEqual([
      "resolved",
    ]);
    expect(cluster.leader).not.toBe(leader);
    expect(cluster.leader.replica.status().lastHandover?.reason).toBe("state-machine");
  });

  longTest(
    "is named once single commands have repeatedly outlasted an election timeout",
    async () => {
      const { cluster, costs } = await blocking({});
      const slow = at(cluster.followers, 0);
      at(costs, slow.id - 1).commandMs = 1200;
      for (const isNamed of [false, true]) {
        await cluster.write(cluster.leader, "x");
        await cluster.run(2000);
        expect(findingsOf(slow).includes("apply_blocks")).toBe(isNamed);
      }
      await cluster.run(15_000);
      expect(findingsOf(slow)).toEqual([]);
    },
  );
});

describe("a state machine that hangs", () => {
  test.each(["apply", "query"])(
    "in %s loses the leadership, and held commands go to the next leader",
    async (call) => {
      const cluster = await Cluster.ready(3);
      const { leader } = cluster;
      const sound = at(cluster.followers, 0);
      leader.journal[call === "apply" ? "holdsApplies" : "holdsQueries"] = true;
      cluster.ask(leader, { consistency: "local" });
      await cluster.settle();
      cluster.propose(sound, "first");
      await cluster.run(1500);
      expect(await cluster.write(sound, "second")).toBe("2:second");
      const stalled = explain(leader.replica.status()).find(({ code }) => code === "apply_stalled");
      expect(stalled?.message).toContain(`A call of ${call} has not finished`);
      const back = new Watched(sound.replica.transferLeadership(leader.id));
      await cluster.until(() => back.isSettled);
      expect(back.code).toBe("transfer_failed");
      await cluster.close();
    },
  );

  longTest(
    "on every replica leaves the leadership where it is, and later commands are refused",
    async () => {
      const cluster = await Cluster.ready(3);
      const term = termOf(cluster);
      for (const { journal } of cluster.nodes) journal.holdsApplies = true;
      cluster.propose(cluster.leader, "bad");
      await cluster.run(20_000, 100);
      expect(await endings(cluster, 1, () => cluster.propose(cluster.leader, "x"))).toEqual([
        "busy",
      ]);
      expect(termOf(cluster)).toBe(term);
      await cluster.close();
    },
  );

  longTest("on the leader and a follower hands over once, to a sound voter", async () => {
    const cluster = await Cluster.ready(5);
    const term = termOf(cluster);
    const stuck = [cluster.leader, at(cluster.followers, 0)];
    for (const { journal } of stuck) journal.holdsApplies = true;
    cluster.propose(cluster.leader, "first");
    await cluster.run(10_000, 100);
    expect(stuck).not.toContain(cluster.leader);
    expect(termOf(cluster)).toBe(term + 1);
    await cluster.close();
  });

  test("on a follower is passed over by a transfer", async () => {
    const cluster = await Cluster.ready(3);
    const { leader, followers } = cluster;
    at(followers, 0).journal.holdsApplies = true;
    await cluster.write(leader, "first");
    await cluster.run(3000);
    expect(await cluster.done(leader.replica.transferLeadership())).toBe(at(followers, 1).id);
  });

  test("in a query does not keep its replica from closing", async () => {
    const cluster = await Cluster.ready(1);
    const { leader } = cluster;
    leader.journal.holdsQueries = true;
    cluster.ask(leader);
    await cluster.run(100);
    await cluster.stop(leader.id);
    expect(leader.disk.openFileCount).toBe(0);
  });
});

test("the error of an apply that throws names the log index", async () => {
  const cluster = await Cluster.ready(1);
  const { leader } = cluster;
  const index = leader.replica.status().last.index + 1;
  leader.journal.failure = new Error("no such table");
  await endings(cluster, 1, () => cluster.propose(leader, "x"));
  expect(leader.replica.status().failure).toContain(
    `no such table (while applying log index ${index})`,
  );
});

longTest(
  "long queries that follow the leader cost each node its leadership only once",
  async () => {
    const cluster = await Cluster.ready(3);
    const term = termOf(cluster);
    for (let round = 0; round < 6; round++) {
      const { leader } = cluster;
      leader.journal.holdsQueries = true;
      cluster.ask(leader, { consistency: "local" });
      await cluster.settle();
      cluster.propose(leader, "x");
      await cluster.run(3000, 100);
      leader.journal.release();
      await cluster.run(1000, 100);
    }
    expect(termOf(cluster)).toBeLessThanOrEqual(term + 3);
  },
);

test("a local read does not see the first small batch of a replay", async () => {
  const cluster = await Cluster.ready(1);
  await endings(cluster, 100, () => cluster.propose(cluster.leader, "x"));
  await cluster.write(cluster.leader, "last");
  const member = await cluster.start(1, await cluster.crash(1, () => true));
  const read = cluster.ask(member, { consistency: "local", atLeast: 1 });
  await cluster.until(() => read.isSettled);
  expect(read.value.answer.length).toBeGreaterThanOrEqual(100);
});

test("a backlog beyond `applyBytesMax` is not applied in long and short calls by turns", async () => {
  const cluster = await Cluster.ready(3, { raft: { applyBytesMax: 2000 } });
  const { leader } = cluster;
  const { journal } = at(cluster.followers, 0);
  await endings(cluster, 100, () => cluster.propose(leader, "x"));
  journal.holdsApplies = true;
  await cluster.write(leader, "x");
  await cluster.until(() => journal.applyingCount > 0);
  await endings(cluster, 200, () => cluster.propose(leader, "x".repeat(100)));
  journal.batches.length = 0;
  while (journal.commands.length < 301) {
    await cluster.run(100);
    journal.release();
    await cluster.settle();
  }
  expect(Math.min(...journal.batches.slice(1, -1))).toBeGreaterThan(10);
  await cluster.close();
});
