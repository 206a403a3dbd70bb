import { RaftError } from "@quorate/core";
import type { Replica } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { OlderNetworks } from "../../runtime/test/older-networks.ts";
import { partsOf } from "../src/open/host.ts";
import { Cluster, found, Words, words } from "./cluster.ts";

async function wordsOf(cluster: Cluster, replica: Replica<undefined, string[]>): Promise<string[]> {
  return (await cluster.done(replica.read(undefined))).answer;
}

longTest(
  "calls on all hosts create shards once, with even leaders and no election timeout",
  async () => {
    const cluster = await Cluster.start(3);
    const shards = await cluster.onAll((host) => host.shards("../ä b", { count: 6, ...words }));
    await cluster.done(Promise.all(shards.all.map((shard) => shard.propose("a"))));
    expect(cluster.clock.now()).toBeLessThan(1000);
    expect(cluster.leaderCounts).toEqual([2, 2, 2]);
    expect(cluster.directoriesOf(2)).toEqual([1, 2, 3, 4, 5, 6].map((id) => `group-${id}-2`));
    const host = cluster.node(1);
    const again = await cluster.done(host.shards("../ä b", { count: 6, ...words }));
    // The second call gives other objects for the same groups, so closing them leaves the first ones open.
    for (const shard of again.all) expect(await wordsOf(cluster, shard)).toEqual(["a"]);
    await cluster.done(Promise.all(again.all.map((shard) => shard.close())));
    for (const shard of shards.all) expect(await wordsOf(cluster, shard)).toEqual(["a"]);
    await expect(cluster.done(host.shards("../ä b", { count: 5, ...words }))).rejects.toThrow(
      "exists as 6 shards, and cannot become 5 shards",
    );
    await expect(cluster.done(host.replica("../ä b", words))).rejects.toThrow("become one group");
    await cluster.onAll((each) => each.close());
    expect([cluster.errors, cluster.clock.timerCount]).toEqual([[], 0]);
    await expect(host.replica("b", words)).rejects.toMatchObject({ code: "closed" });
  },
);

longTest("hosts work on networks that know only the frames of 0.6.0", async () => {
  const cluster = await Cluster.start(3);
  const older = new OlderNetworks(cluster, "ends the connection");
  for (const id of cluster.ids) await cluster.start(id, { network: older.network(id) });
  const host = cluster.node(1);
  // So many long names at once make the catalog send pieces.
  const names = Array.from({ length: 100 }, (_, place) => `${place}`.padEnd(255, "."));
  await cluster.done(Promise.all(names.map((name) => host.replica(name, words))));
  const group = await cluster.onAll((each) => each.replica("large", words));
  await cluster.done(group.propose("x".repeat(300_000)));
  expect([older.refusedTypes, cluster.errors]).toEqual([[], []]);
});

test("what cannot be a group is refused before anything is created", async () => {
  const cluster = await Cluster.start(1);
  const host = cluster.node(1);
  const stateMachine = new Words();
  await cluster.done(host.replica("first", { stateMachine, create: true }));
  const calls: [() => Promise<unknown>, string][] = [
    [() => host.replica("", words), "a name must have 1 to 255 bytes"],
    [() => host.replica("a", null as never), "options must be an object"],
    [
      () => host.replica("a", { stateMachine: {} as never, create: true }),
      "an object with apply and query",
    ],
    [() => host.replica("a", { stateMachine, create: true }), 'is that of the group "first"'],
    [() => host.replica("a", { ...words, copies: 0 }), "copies must be an integer from 1 to 9"],
    [() => host.replica("a", { ...words, hosts: [2] }), "names 2, which is no host"],
    [() => host.replica("a", { ...words, hosts: [1], copies: 3 }), "the number of hosts"],
    [() => host.replica("a", { ...words, readCountMax: 0 }), "readCountMax must be"],
    [() => host.shards("a", { ...words, count: 1.5 }), "count must be an integer"],
    [() => host.shards("a", { count: 2, stateMachine: new Words() as never }), "of its own"],
    [() => host.members.drain(1), "the last that takes copies"],
    [() => host.members.remove(2), "there is no host 2"],
    [() => host.members.add({ id: 10_000, address: "" }), "from 1 to 9999"],
  ];
  for (const [call, message] of calls) await expect(cluster.done(call())).rejects.toThrow(message);
  expect(host.status().groups.map(({ name }) => name)).toEqual(["first"]);
});

test("a name that is used again is another group, also for a host that was down", async () => {
  const cluster = await Cluster.start(3);
  const stateMachine = new Words();
  const old = await cluster.done(cluster.node(1).replica("a", { stateMachine, create: true }));
  await cluster.onAll((host) => host.replica("a", words));
  await cluster.done(old.propose("old"));
  await wordsOf(cluster, old);
  cluster.kill(3);
  await cluster.done(cluster.node(2).remove("a"));
  const fresh = await cluster.done(cluster.node(1).replica("a", { stateMachine, create: true }));
  await expect(old.propose("late")).rejects.toMatchObject({ code: "removed" });
  const third = await cluster.done((await cluster.start(3)).replica("a", words));
  await cluster.done(fresh.propose("new"));
  expect([await wordsOf(cluster, third), await wordsOf(cluster, fresh)]).toEqual([
    ["new"],
    ["new"],
  ]);
  expect(cluster.directoriesOf(3)).toEqual(["group-2-3"]);
});

test("a host that has lost a directory founds nothing again, even with an old catalog", async () => {
  const cluster = await Cluster.start(3);
  const [first] = await cluster.done(
    Promise.all([1, 2].map((id) => cluster.node(id).replica("a", words))),
  );
  // Without a snapshot, host 3 will remember that it is to found the group, and not that it has.
  found(cluster.disksOf(3).directories.get("catalog")).rename = () => new Promise(() => {});
  await cluster.done(cluster.node(3).replica("a", words));
  await cluster.done(found(first).propose("kept"));
  cluster.kill(3);
  cluster.disksOf(3).directories.delete("group-1-3");
  cluster.hub.cut(1, 3);
  cluster.hub.cut(2, 3);
  const host = await cluster.start(3);
  const calling = host.replica("a", words);
  await cluster.run(3000);
  expect(cluster.directoriesOf(3)).toEqual([]);
  cluster.hub.rejoin(3);
  const third = await cluster.done(calling);
  await cluster.until(() => third.members.list().confState.voters.join() === "1,2,10003");
  expect(await wordsOf(cluster, third)).toEqual(["kept"]);
  await cluster.until(() => cluster.errors.length > 0);
  expect(cluster.errors).toEqual([expect.stringContaining('has lost its copy of the group "a"')]);
  expect(cluster.directoriesOf(3)).toEqual(["group-1-10003"]);
});

longTest("a group whose only copy is lost is not founded anew, and says so", async () => {
  const cluster = await Cluster.start(1);
  await cluster.done((await cluster.done(cluster.node(1).replica("a", words))).propose("a"));
  cluster.kill(1);
  const disk = found(cluster.disksOf(1).directories.get("group-1-1"));
  for (const name of await disk.list()) await disk.remove(name);
  const replica = await cluster.done((await cluster.start(1)).replica("a", words));
  await expect(wordsOf(cluster, replica)).rejects.toMatchObject({ code: "unavailable" });
  await cluster.until(() => cluster.errors.length === 2);
  expect(cluster.errors[1]).toContain("only host.remove frees the name");
  cluster.kill(1);
  cluster.disksOf(1).directories.delete("catalog");
  await expect(cluster.start(1)).rejects.toMatchObject({ code: "log_lost" });
});

test("a catalog that is older than the copies gives their data to no other group", async () => {
  const cluster = await Cluster.start(1);
  await cluster.done(cluster.node(1).replica("a", words));
  cluster.kill(1);
  const backup = found(cluster.disksOf(1).directories.get("catalog")).afterKill();
  const second = await cluster.done((await cluster.start(1)).replica("b", words));
  await cluster.done(second.propose("of b"));
  cluster.kill(1);
  cluster.disksOf(1).directories.set("catalog", backup);
  const host = await cluster.start(1);
  const reading = host.replica("c", words).then((third) => third.read(undefined));
  await expect(cluster.done(reading)).rejects.toMatchObject({ code: "closed" });
  await cluster.done(host.close());
  expect(cluster.errors).toEqual([expect.stringMatching(/^1 log_lost: .* older .*group-2-1/)]);
  expect(cluster.directoriesOf(1)).toEqual(["group-1-1", "group-2-1"]);
});

longTest("a host whose catalog had no room for a snapshot takes it later", async () => {
  const cluster = await Cluster.start(1);
  const { replica } = partsOf(cluster.node(1)).catalog;
  const snapshot = vi.spyOn(replica, "snapshot");
  snapshot.mockRejectedValue(new RaftError("disk_full", "no room"));
  await cluster.done(cluster.node(1).replica("a", words));
  await cluster.run(2000);
  snapshot.mockRestore();
  await cluster.run(2000);
  const { snapshotIndex, appliedIndex } = replica.status();
  expect(snapshotIndex).toBe(appliedIndex);
});

longTest("a host without a majority keeps one change for a copy that it declines", async () => {
  const cluster = await Cluster.start(3);
  await cluster.onAll((host) => host.replica("a", words));
  for (const id of [1, 2, 3]) cluster.kill(id);
  const submit = vi.spyOn(partsOf(await cluster.start(1)).catalog, "submit");
  await cluster.run(20_000);
  expect(submit.mock.calls.map(([{ kind }]) => kind)).toEqual(["decline"]);
});

longTest("groups work after a crash of all hosts, while the catalog has no majority", async () => {
  const cluster = await Cluster.start(5);
  const options = { ...words, hosts: [1, 2, 3] };
  const first = await cluster.onAll((host) => host.replica("a", options));
  await cluster.done(first.propose("before"));
  for (const id of [1, 2, 3, 4, 5]) cluster.kill(id);
  for (const id of [2, 3]) await cluster.start(id);
  const second = await cluster.onAll((host) => host.replica("a", options));
  await cluster.done(second.propose("after"));
  expect(await wordsOf(cluster, second)).toEqual(["before", "after"]);
  await expect(
    cluster.done(cluster.node(2).replica("b", { ...words, timeoutMs: 500 })),
  ).rejects.toMatchObject({ code: "unavailable", outcome: "not-applied" });
});

longTest("hosts whose programs never ask make room for others, and say so once", async () => {
  const cluster = await Cluster.start(5);
  await cluster.run(500);
  const ask = (id: number) => cluster.node(id).shards("a", { count: 5, ...words });
  const [shards] = await cluster.done(Promise.all([ask(1), ask(4), ask(5)]));
  await cluster.done(
    Promise.all(shards.all.map((shard) => shard.propose("a", { timeoutMs: 8000 }))),
  );
  await cluster.run(15_000);
  expect(cluster.copyCounts).toEqual([5, 0, 0, 5, 5]);
  expect(cluster.errors.toSorted().map((error) => error.slice(0, 42))).toEqual([
    "2 unavailable: host 2 is to hold a copy of",
    "3 unavailable: host 3 is to hold a copy of",
  ]);
  await cluster.done(Promise.all([ask(2), ask(3)]));
  await cluster.until(() => cluster.copyCounts.join() === "3,3,3,3,3");
});

longTest("the option groups runs what the program has never asked for", async () => {
  const cluster = await Cluster.start(3, { groups: (name) => (name === "a" ? words : undefined) });
  const replica = await cluster.done(cluster.node(2).replica("a", words));
  await cluster.done(replica.propose("a"));
  expect(cluster.copyCounts).toEqual([1, 1, 1]);
});

test("shards that fail on one host stop alone, with one error", async () => {
  const cluster = await Cluster.start(3);
  class Broken extends Words {
    override apply(): never {
      throw new Error("no such word");
    }
  }
  const shards = await cluster.onAll((host) =>
    host.shards("a", {
      count: 3,
      stateMachine: (shard) => (host.id === 1 && shard > 0 ? new Broken() : new Words()),
    }),
  );
  await cluster.done(Promise.allSettled(shards.all.map((shard) => shard.propose("a"))));
  await cluster.until(() => cluster.errors.length > 0);
  for (const shard of shards.all) expect(await wordsOf(cluster, shard)).toEqual(["a"]);
  const { groups } = cluster.node(1).status();
  expect(groups.map(({ state }) => state)).toEqual(["running", "failed", "failed"]);
  expect(cluster.errors).toEqual([
    expect.stringMatching(/^1 .*groups \("a\/.", "a\/.".*no such word/),
  ]);
});

test("a state machine that cannot even tell its size stops alone", async () => {
  const cluster = await Cluster.start(1);
  class Sizeless extends Words {
    memoryBytes(): number {
      if (this.words.length > 0) throw new Error("no size");
      return 0;
    }
  }
  const host = cluster.node(1);
  const broken = await cluster.done(
    host.replica("a", { stateMachine: new Sizeless(), create: true }),
  );
  await cluster.done(host.replica("b", words));
  await cluster.done(Promise.allSettled([broken.propose("a")]));
  await cluster.run(1000);
  expect(host.status().groups.map(({ state }) => state)).toEqual(["failed", "running"]);
  await cluster.done(host.close());
  expect(cluster.errors).toEqual([expect.stringContaining("no size")]);
});

longTest("all copies on a host share its memory", async () => {
  const cluster = await Cluster.start(1, { memoryBytesMax: 4_000_000 });
  const sized = (): Words => {
    const machine = new Words();
    return Object.assign(machine, { memoryBytes: () => machine.words.length * 1_500_000 });
  };
  const { all } = await cluster.done(
    cluster.node(1).shards("a", { count: 4, stateMachine: sized }),
  );
  for (const shard of all.slice(0, 3)) await cluster.done(shard.propose("a"));
  await cluster.run(1000);
  await expect(cluster.done(found(all[3]).propose("a"))).rejects.toMatchObject({ code: "busy" });
});
