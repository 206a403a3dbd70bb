import { type NodeId, RaftError } from "@quorate/core";
import type { Replica } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import type { Host } from "../src/index.ts";
import { partsOf } from "../src/open/host.ts";
import { Cluster, found, Words, words } from "./cluster.ts";

/** Hosts with `count` shards, each of which has the word "a". */
async function withShards(hostCount: number, count: number, copies = 3) {
  const cluster = await Cluster.start(hostCount, { groups: () => words });
  await cluster.run(200);
  const shardsOn = async (host: Host): Promise<readonly Replica<undefined, string[]>[]> =>
    (await cluster.done(host.shards("s", { count, copies, ...words }))).all;
  const shards = await shardsOn(cluster.node(1));
  await cluster.done(Promise.all(shards.map((shard) => shard.propose("a"))));
  const expectWordsOn = async (id: NodeId): Promise<void> => {
    const reads = (await shardsOn(cluster.node(id))).map((shard) => shard.read(undefined));
    const answers = (await cluster.done(Promise.all(reads))).map(({ answer }) => answer.join());
    expect(answers).toEqual(Array(count).fill("a"));
  };
  return { cluster, shards, expectWordsOn };
}

longTest(
  "a fourth host takes its share of copies and leaders, and the first removes itself",
  async () => {
    const { cluster, expectWordsOn } = await withShards(3, 4);
    await cluster.add(4);
    await cluster.until(() => cluster.copyCounts.join() === "3,3,3,3");
    await cluster.until(() => cluster.leaderCounts.join() === "1,1,1,1");
    await cluster.done(cluster.node(1).members.remove(1));
    await cluster.until(() => cluster.copyCounts.join() === "0,4,4,4");
    await expectWordsOn(4);
    await cluster.until(() => cluster.errors.length > 0);
    expect(cluster.errors).toEqual([expect.stringContaining("host 1 was removed")]);
  },
);

longTest("single copies move, and a drain is refused if no host can take them", async () => {
  const { cluster, expectWordsOn } = await withShards(2, 4, 1);
  await cluster.done(cluster.node(2).members.drain(1));
  await expectWordsOn(1);
  await cluster.done(cluster.node(2).members.add({ id: 1, address: "" }));
  await cluster.until(() => cluster.copyCounts.join() === "2,2");
  await cluster.onAll((host) => host.replica("both", words));
  await expect(cluster.done(cluster.node(2).members.drain(1))).rejects.toThrow(
    'no other host can take the copy of the group "both": add a host first',
  );
});

longTest("groups grow as hosts come, and a dead host's copies are made anew", async () => {
  const { cluster, expectWordsOn } = await withShards(1, 4);
  for (const id of [2, 3, 4]) await cluster.add(id);
  await cluster.until(() => cluster.copyCounts.join() === "3,3,3,3");
  cluster.kill(1);
  await cluster.until(() => cluster.errors.length === 3);
  expect(cluster.errors[0]).toContain("call members.remove(1) if it is lost");
  await cluster.done(cluster.node(2).members.remove(1));
  expect(cluster.copyCounts).toEqual([4, 4, 4]);
  await expectWordsOn(3);
});

longTest("seven hosts have five voters, also after two of them are removed", async () => {
  const { cluster } = await withShards(7, 1);
  await cluster.run(2000);
  for (const id of [1, 2]) await cluster.done(cluster.node(7).members.remove(id));
  await cluster.run(2000);
  // Three of the five that are left are a majority only if all five vote.
  for (const id of [3, 4]) cluster.kill(id);
  await cluster.done(cluster.node(7).replica("new", words));
  const { groups } = cluster.node(7).status();
  expect(groups.map(({ name }) => name)).toEqual(["s/0", "new"]);
});

longTest("a host that returns leads again, and a transfer by the program stays", async () => {
  const { cluster, shards } = await withShards(3, 6);
  cluster.kill(3);
  await cluster.until(() => cluster.leaderCounts.reduce((a, b) => a + b) === 6);
  await cluster.start(3);
  await cluster.until(() => cluster.leaderCounts.join() === "2,2,2");
  // Idle, so that the transfer is the first that its target hears for long.
  await cluster.run(3000);
  const led = found(shards.find((shard) => shard.status().leader === 1));
  await cluster.done(led.transferLeadership(2));
  await cluster.run(30_000);
  expect(cluster.leaderCounts).toEqual([1, 3, 2]);
});

test("a call that has added a host does not say that it had no effect", async () => {
  const cluster = await Cluster.start(3);
  await cluster.run(5000);
  await cluster.start(4);
  const { members } = cluster.node(1).inspector.catalog as Replica<unknown, unknown>;
  const change = members.change.bind(members);
  vi.spyOn(members, "change").mockImplementation((wish, options) =>
    change(wish, options).finally(() => cluster.hub.isolate(1)),
  );
  const added = cluster.node(1).members.add({ id: 4, address: "" }, { timeoutMs: 10_000 });
  await expect(cluster.done(added)).rejects.toMatchObject({ outcome: "unknown" });
  expect(cluster.node(2).status().hosts).toHaveLength(4);
});

longTest(
  "a call whose change of hosts has succeeded at once does not say that it had no effect",
  async () => {
    const cluster = await Cluster.start(3);
    await cluster.run(5000);
    await cluster.add(4);
    const { members } = cluster.node(1).inspector.catalog as Replica<unknown, unknown>;
    const change = members.change.bind(members);
    const spy = vi.spyOn(members, "change").mockImplementation(async (wish, options) => {
      const changed = await change(wish, options);
      cluster.hub.isolate(1);
      return changed;
    });
    const added = cluster.node(1).members.add({ id: 4, address: "" }, { timeoutMs: 10_000 });
    await expect(cluster.done(added)).rejects.toMatchObject({ outcome: "unknown" });
    expect(spy).toHaveResolvedTimes(1);
  },
);

test("a change of hosts that fails after its first step does not say that it had no effect", async () => {
  const cluster = await Cluster.start(3);
  const host = cluster.node(1);
  const { members } = host.inspector.catalog as Replica<unknown, unknown>;
  const change = members.change.bind(members);
  vi.spyOn(members, "change").mockImplementation(async (wish) => {
    if (wish.kind === "add") await change({ ...wish, as: "learner" });
    throw new RaftError("invalid_change", "refused");
  });
  const unknown = { code: "invalid_change", outcome: "unknown" };
  await expect(cluster.done(host.members.add({ id: 4, address: "" }))).rejects.toMatchObject(
    unknown,
  );
  await expect(cluster.done(host.members.remove(3))).rejects.toMatchObject(unknown);
  await expect(cluster.done(host.members.remove(9))).rejects.toMatchObject({
    outcome: "not-applied",
  });
});

longTest("a plain state machine gets no entry twice when its copy returns", async () => {
  const cluster = await Cluster.start(4);
  const [restorable, plain] = [new Words(), new Words()];
  Object.assign(plain, { snapshots: undefined });
  const ask = (name: string, own: Words) =>
    cluster.onAll((host) =>
      host.replica(name, host.id === 1 ? { ...words, stateMachine: own } : words),
    );
  await cluster.run(200);
  for (const replica of [await ask("a", restorable), await ask("b", plain)]) {
    await cluster.done(replica.propose("a"));
  }
  await cluster.until(() => restorable.words.length + plain.words.length === 2);
  const { members } = cluster.node(2);
  await cluster.done(members.drain(1));
  await cluster.done(members.add({ id: 1, address: "" }));
  await expect(cluster.done(members.drain(2, { timeoutMs: 5000 }))).rejects.toThrow(
    'the group "b"',
  );
  expect([restorable.words, plain.words]).toEqual([["a"], ["a"]]);
  const { groups } = cluster.node(1).status();
  expect(groups.map(({ state }) => state)).toEqual(["running", "elsewhere"]);
  expect(cluster.errors).toEqual([expect.stringContaining("has the state of an earlier copy")]);
});

longTest("moves converge wherever a host dies among them", async () => {
  for (let turnCount = 0; turnCount < 60; turnCount += 6) {
    const { cluster, expectWordsOn } = await withShards(3, 2);
    await cluster.add(4);
    const draining = Promise.allSettled([cluster.node(2).members.drain(1)]);
    let turns = 0;
    await cluster.until(() => turns++ >= turnCount);
    const victim = turnCount % 12 === 0 ? 4 : 1;
    cluster.kill(victim);
    await cluster.run(3000);
    await cluster.start(victim);
    expect(await cluster.done(draining)).toMatchObject([{ status: "fulfilled" }]);
    await cluster.until(() => cluster.copyCounts.join() === "0,2,2,2");
    await expectWordsOn(1);
    expect(cluster.errors).toEqual([]);
  }
});

longTest(
  "the first groups wait a little for hosts that start late, and then need no move",
  async () => {
    const cluster = await Cluster.start(4, { groups: () => words });
    cluster.kill(4);
    const asking = cluster.node(1).shards("s", { count: 4, ...words });
    await cluster.run(1000);
    await cluster.start(4);
    await cluster.done(asking);
    await cluster.until(() => cluster.copyCounts.join() === "3,3,3,3");
    expect(cluster.directoriesOf(4)).toEqual(["group-2-4", "group-3-4", "group-4-4"]);
  },
);

longTest("a drain and a removal wait for a long restore, unless they have a timeout", async () => {
  const cluster = await Cluster.start(1);
  const group = await cluster.done(
    cluster
      .node(1)
      .replica("a", { ...words, copies: 1, snapshotTailCount: 0, snapshotTailBytes: 0 }),
  );
  await cluster.done(group.propose("a"));
  await cluster.done(group.snapshot());
  const stateMachine = (): Words => {
    const machine = new Words();
    const { restore } = machine.snapshots;
    machine.snapshots.restore = async (chunks) => {
      await restore(chunks);
      await new Promise<void>((resolve) => cluster.clock.setTimer(90_000, resolve));
    };
    return machine;
  };
  const { members } = await cluster.add(2, { groups: () => ({ stateMachine }) });
  const calls = [members.drain(1, { timeoutMs: 70_000 }), members.drain(1), members.remove(1)];
  const ends = await cluster.done(Promise.allSettled(calls));
  expect(ends.map(({ status }) => status)).toEqual(["rejected", "fulfilled", "fulfilled"]);
});

longTest("a host whose disk keeps failing asks for copies ever more rarely", async () => {
  const { cluster } = await withShards(1, 1, 2);
  const host = await cluster.start(2, { groups: () => words });
  const submit = vi.spyOn(partsOf(host).catalog, "submit");
  const open = vi.spyOn(cluster.disksOf(2), "open");
  open.mockRejectedValue(new RaftError("storage_failed", "read-only file system"));
  await cluster.done(cluster.node(1).members.add({ id: 2, address: "" }));
  await cluster.run(200_000);
  // The pauses last 20, 40, 80 and 160 seconds.
  expect(submit.mock.calls.filter(([{ kind }]) => kind === "decline")).toHaveLength(4);
  open.mockRestore();
  await cluster.until(() => cluster.copyCounts.join() === "1,1");
});

test("of two drains at once that leave too few hosts, one is refused and never marked", async () => {
  const { cluster } = await withShards(4, 1);
  const { catalog } = partsOf(cluster.node(4));
  const marked = new Set<NodeId>();
  catalog.onChange(() => catalog.state.drains.forEach((_, id) => marked.add(id)));
  const drains = [1, 2].map((id) => cluster.node(id).members.drain(id, { timeoutMs: 20_000 }));
  const ends = await cluster.done(Promise.allSettled(drains));
  expect(ends.filter(({ status }) => status === "rejected")).toMatchObject([
    { reason: { code: "invalid_change", outcome: "not-applied" } },
  ]);
  expect([...marked]).toEqual([ends.findIndex(({ status }) => status === "fulfilled") + 1]);
});

test("a host is drained although the catalog's leader has a version that checks no drains", async () => {
  const { cluster } = await withShards(2, 1, 1);
  for (const host of cluster.nodes) {
    partsOf(host).links.serve("drain", () => {
      throw new RaftError("unavailable", "host 1 does not take such requests now");
    });
  }
  await cluster.done(cluster.node(2).members.drain(1));
  expect(cluster.node(2).status().hosts).toMatchObject([{ isDrained: true, copies: 0 }, {}]);
});
