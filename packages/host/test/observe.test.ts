import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import type { Host } from "../src/index.ts";
import { Cluster, Words, words } from "./cluster.ts";

const carts = { ...words, count: 12 };

/** Hosts with twelve shards, which have become idle. */
async function withCarts(hostCount: number): Promise<Cluster> {
  const cluster = await Cluster.start(hostCount);
  await cluster.onAll((host) => host.shards("carts", carts));
  await cluster.until(() => cluster.leaderCounts.every((count) => count === 12 / hostCount));
  await cluster.run(5000);
  return cluster;
}

function said(host: Host): string[] {
  return host.explain().map(({ severity, code, message }) => `${severity} ${code}: ${message}`);
}

longTest("idle hosts have no findings, and looking at them wakes no group", async () => {
  const cluster = await withCarts(4);
  const host = cluster.node(1);
  let frameCount = 0;
  const copies: (() => number)[] = [];
  host.inspector.followCopies(({ replica }) => {
    frameCount += replica.status().counters.sent.frames;
    copies.push(() => replica.status().counters.sent.frames);
    return () => {};
  });
  for (let look = 0; look < 3; look++) {
    expect(cluster.nodes.flatMap(said)).toEqual([]);
    await cluster.run(4000);
  }
  expect(copies.reduce((sum, count) => sum + count(), 0)).toBe(frameCount);

  const { hosts, groups } = host.status();
  const own = { id: 1, address: "", isAlive: true, isDrained: false };
  expect(hosts[0]).toEqual({ ...own, copies: 9, leaders: 3, moves: 0 });
  expect(hosts.map((one) => one.copies)).toEqual([9, 9, 9, 9]);
  const states = groups.map(({ state, leader }) => `${state} ${leader > 0}`).toSorted();
  expect(states).toEqual(groups.map((_, at) => (at < 3 ? "elsewhere false" : "running true")));
});

longTest("hosts that are down are told once, with what that costs", async () => {
  const cluster = await withCarts(3);
  const names = '12 groups ("carts/0", "carts/1", "carts/2" and 9 more)';
  cluster.kill(3);
  await cluster.run(6000);
  expect(said(cluster.node(1))).toEqual([
    `warning host_down: Host 1 does not hear from host 3. That leaves ${names} without a spare copy.`,
  ]);
  cluster.kill(2);
  await cluster.run(6000);
  expect(said(cluster.node(1))).toEqual([
    `error host_down: Host 1 does not hear from hosts 2, 3. That leaves ${names} without a majority.`,
    expect.stringMatching(/^error catalog_unavailable: Host 1 hears 1 of the catalog's 3 voters/),
  ]);
  const all = Array.from({ length: 12 }, (_, shard) => `carts/${shard}`);
  const remedy: unknown = expect.stringMatching(/groups\.md#if-most-hosts-are-lost\.$/);
  expect(cluster.node(1).explain()).toMatchObject([{ remedy, groups: all }, { remedy }]);
  await cluster.run(6000);
  expect(cluster.errors.filter((error) => error.startsWith("1 ")).slice(-2)).toEqual([
    remedy,
    remedy,
  ]);
  await cluster.done(cluster.node(1).close());
  expect(said(cluster.node(1))).toEqual(["error replica_closed: Host 1 is closed."]);
});

longTest(
  "copies that wait for a state machine are told there, and missed by the others",
  async () => {
    const cluster = await withCarts(3);
    cluster.kill(3);
    const host = await cluster.start(3);
    expect(said(host).at(-1)).toMatch(
      /^info copy_unclaimed: Host 3 has no state machine for 12 groups/,
    );
    await cluster.run(6000);
    expect(said(host)).toEqual([expect.stringMatching(/^warning copy_unclaimed/)]);
    expect(said(cluster.node(1))).toEqual([
      expect.stringMatching(
        /^warning peer_unreachable: .* not connected to host 3.* concerns 12 groups/,
      ),
    ]);
    await cluster.done(host.shards("carts", carts));
    await cluster.until(() => cluster.nodes.flatMap(said).length === 0);
  },
);

test("copies that have failed alike are one finding", async () => {
  class Broken extends Words {
    override apply(): never {
      throw new Error("no such cart");
    }
  }
  const cluster = await Cluster.start(3);
  const shards = await cluster.onAll((host) =>
    host.shards("carts", {
      count: 4,
      stateMachine: () => (host.id === 2 ? new Broken() : new Words()),
    }),
  );
  await cluster.done(Promise.allSettled(shards.all.map((shard) => shard.propose("a"))));
  await cluster.run(6000);
  expect(said(cluster.node(2))).toEqual([
    expect.stringMatching(/^error replica_failed: On host 2, the copies of 4 groups.*no such cart/),
  ]);
});

longTest(
  "a drain without room is told, then its moves, and a move that takes long is a warning",
  async () => {
    const cluster = await Cluster.start(4);
    await cluster.onAll((host) => host.replica("orders", { ...words, hosts: [1, 2, 3] }));
    const host = cluster.node(1);
    cluster.kill(4);
    void host.members.drain(3, { timeoutMs: 600_000 }).catch(() => {});
    await cluster.run(3000);
    expect(said(host)).toEqual([
      "warning host_down: Host 1 does not hear from host 4. No group is at risk.",
      expect.stringMatching(
        /^warning copies_not_spread: No host can take over the group "orders" from host 3/,
      ),
    ]);
    // A directory that is never made holds the move up.
    await cluster.start(4, { groups: () => words });
    cluster.disksOf(4).open = () => new Promise(() => {});
    await cluster.until(() => host.status().groups[0]?.isMoving === true);
    expect(host.status().hosts.map(({ moves }) => moves)).toEqual([0, 0, 1, 1]);
    const what = 'move_under_way: A copy of the group "orders" is moving from host 3 to host 4';
    expect(said(host)).toEqual([`info ${what}.`]);
    await cluster.run(61_000);
    expect(said(host)).toEqual([`warning ${what}, and overdue.`]);
  },
);

test("groups that a removed host leaves without a copy are a finding, until a host is added", async () => {
  const cluster = await Cluster.start(3, { groups: () => words });
  const host = cluster.node(1);
  await cluster.done(Promise.all(["a", "b"].map((name) => host.replica(name, { create: true }))));
  await cluster.run(3000);
  cluster.kill(3);
  await cluster.run(3000);
  expect(host.explain()[0]?.remedy).toContain("first add a host");
  await cluster.done(host.members.remove(3));
  await cluster.run(5000);
  expect(said(host)).toEqual([
    'warning copies_missing: Copies are missing in 2 groups ("a", "b"). "a" has 2 of 3, and stops if one of its hosts fails.',
  ]);
  expect(host.inspector.diagnose().troubles).toMatchObject([{ name: "a" }, { name: "b" }]);
  await cluster.add(4, { groups: () => words });
  await cluster.until(() => host.explain().length === 0);
  expect(host.status().groups.map(({ hosts }) => hosts)).toEqual([
    [1, 2, 4],
    [1, 2, 4],
  ]);
});

test("the default of three copies is no finding on two hosts, but a number that the program gave is", async () => {
  const cluster = await Cluster.start(2, { groups: () => words });
  const host = cluster.node(1);
  await cluster.done(host.replica("usual", { create: true }));
  await cluster.done(host.replica("wide", { create: true, copies: 5 }));
  await cluster.run(5000);
  expect(host.explain()).toMatchObject([{ code: "copies_missing", groups: ["wide"] }]);
});

test("a spread that the program has made uneven is told", async () => {
  const cluster = await Cluster.start(2);
  const create = (name: string): Promise<unknown> =>
    cluster.node(1).replica(name, { ...words, hosts: [1] });
  await cluster.done(Promise.all("abcdefgh".split("").map(create)));
  await cluster.run(3000);
  expect(said(cluster.node(2))).toEqual([
    expect.stringMatching(
      /^info copies_not_spread: Host 1 has 8 copies and host 2 has 0.* hosts\.$/,
    ),
  ]);
});

longTest(
  "a host that comes back empty is told how hosts are replaced, and that advice works",
  async () => {
    const cluster = await withCarts(3);
    cluster.kill(3);
    cluster.wipe(3);
    await cluster.start(3);
    await cluster.run(13_000);
    const steps =
      /new id, an empty data directory and `join: true`.*members\.add.*members\.remove\(3\)/;
    const advice = (id: number): string[] => [
      ...cluster.errors.filter((error) => error.startsWith(`${id} `)),
      ...cluster
        .node(id)
        .explain()
        .map(({ message, remedy }) => `${message} ${remedy}`),
    ];
    expect(advice(3)).toEqual([expect.stringMatching(steps), expect.stringMatching(steps)]);

    cluster.kill(3);
    await cluster.add(4, { groups: () => words });
    await cluster.done(cluster.node(1).members.remove(3));
    await cluster.until(() => cluster.nodes.flatMap(said).length === 0);
    expect(cluster.copyCounts).toEqual([12, 12, 12]);
  },
);

longTest(
  "a host that was not started to join is told the option, and no flag of the command",
  async () => {
    const cluster = await withCarts(3);
    const host = await cluster.start(4, { join: false, voters: [1, 2, 3, 4] });
    await cluster.run(13_000);
    const advice = [...cluster.errors, JSON.stringify(host.explain())].join();
    expect(advice).toContain("`join: true`");
    expect(advice).not.toMatch(/with quorate member|quorate member (?!add|remove)|--join/);
  },
);
