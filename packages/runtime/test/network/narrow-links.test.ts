// @module-tag long
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest, sampled } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterOptions, type Watched } from "../cluster.ts";
import { NarrowLinks } from "../narrow-link.ts";

/** At `rate`, this command takes four election timeouts to cross a link. */
const large = "x".repeat(800_000);
const rate = 200;

async function narrow(options: ClusterOptions = {}) {
  const cluster = new Cluster(3, { callTimeoutMs: 30_000, segmentBytes: 2 ** 22, ...options });
  const links = new NarrowLinks();
  for (const id of cluster.voters) {
    const network = links.wrap(id, cluster.hub.network(id), cluster.clock);
    await cluster.start(id, undefined, { network });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  links.bytesPerMs = () => rate;
  return { cluster, links, leader: cluster.leader, follower: at(cluster.followers, 0) };
}

longTest.for(["leader", "follower"] as const)(
  "a large command at a %s holds up neither heartbeats nor reads, and keeps its place",
  async (role) => {
    const { cluster, links, ...members } = await narrow();
    const { term } = members.leader.replica.status();
    const calls = ["a", large, "b"].map((text) => cluster.propose(members[role], text));
    while (!calls.every(({ isSettled }) => isSettled)) {
      const read = cluster.ask(members.follower);
      await cluster.within(1500, () => read.isSettled);
      expect(read.code).toBe("resolved");
    }
    expect(calls.map(({ value }) => value.index - at(calls, 0).value.index)).toEqual([0, 1, 2]);
    expect(members.leader.replica.status()).toMatchObject({ term, role: "leader" });
    // A forwarded command also travels to the leader, and comes back as its own result.
    expect(links.sentBytes / large.length).toBeLessThan(role === "leader" ? 2.2 : 4.2);
  },
);

test.for(sampled(["probe", "snapshot"], 1))(
  "a large %s crosses a narrow link once",
  async (kind) => {
    let restoredBytes = 0;
    const { cluster, links, leader, follower } = await narrow({
      stateMachine: {
        apply: (entries) => entries.map(() => new Uint8Array(0)),
        query: () => [],
        snapshots: {
          kind: "memory",
          save: () => [new Uint8Array(large.length)],
          restore: async (chunks) => {
            for await (const { length } of chunks) restoredBytes += length;
          },
        },
      },
      snapshotTailCount: 0,
      snapshotTailBytes: 0,
      snapshotKeepBytesMax: 0,
    });
    links.bytesPerMs = () => Infinity;
    cluster.hub.isolate(follower.id);
    await cluster.write(leader, large);
    if (kind === "snapshot") await cluster.done(leader.replica.snapshot());
    await cluster.run(300);
    links.bytesPerMs = (_, to) => (to === follower.id ? rate / 2 : Infinity);
    cluster.hub.rejoin(follower.id);
    await cluster.run(15_000);
    expect(follower.replica.status().appliedIndex).toBe(leader.replica.status().appliedIndex);
    expect(links.sentBytes / large.length).toBeLessThan(1.1);
    expect(restoredBytes).toBe(kind === "snapshot" ? large.length : 0);
  },
);

longTest(
  "a follower on a narrow link slows nobody, keeps its leader, and has a bounded backlog",
  async () => {
    const { cluster, links, leader, follower } = await narrow({
      raft: { inflightBytesMax: 600_000 },
    });
    links.bytesPerMs = (_, to) => (to === follower.id ? rate : Infinity);
    follower.events.length = 0;
    for (let count = 0; count < 20; count++) {
      const call = cluster.propose(leader, "x".repeat(100_000));
      await cluster.run(10);
      expect(call.code).toBe("resolved");
    }
    await cluster.until(() => {
      const { links: peers, appliedIndex } = leader.replica.status();
      for (const { queuedBytes } of peers) expect(queuedBytes).toBeLessThan(900_000);
      return follower.replica.status().appliedIndex === appliedIndex;
    });
    expect(follower.events).toEqual([]);
    expect(links.sentBytes).toBeLessThan(2_100_000);
  },
);

longTest("a follower whose link cannot carry the log gets another leader", async () => {
  const { cluster, links, leader, follower } = await narrow();
  const ends = [leader.id, follower.id];
  links.bytesPerMs = (from, to) => (ends.includes(from) && ends.includes(to) ? rate / 4 : Infinity);
  for (let step = 0; step < 120; step++) {
    cluster.propose(leader, "x".repeat(20_000));
    await cluster.run(100);
  }
  expect(ends).not.toContain(cluster.leader.id);
  expect(cluster.leader.replica.status().slowMembers).toMatchObject([
    { id: Math.min(...ends), cause: "network", peer: Math.max(...ends) },
  ]);
  const read = cluster.ask(follower);
  await cluster.run(500);
  expect(read.code).toBe("resolved");
});

test("a follower whose links are all narrow causes no handover", async () => {
  const { cluster, links, leader, follower } = await narrow();
  const { term } = leader.replica.status();
  links.bytesPerMs = (from, to) =>
    from === follower.id || to === follower.id ? rate / 2 : Infinity;
  for (let step = 0; step < 150; step++) {
    cluster.propose(leader, "x".repeat(20_000));
    await cluster.run(100);
  }
  expect(leader.replica.status()).toMatchObject({ term, role: "leader" });
});

longTest.for(["catches up", "has waiting callers", "makes bursts"] as const)(
  "one of equal links is not called slow if its follower %s",
  async (cause) => {
    const { cluster, leader, follower } = await narrow();
    const { term } = leader.replica.status();
    const text = "x".repeat(8000);
    if (cause === "catches up") cluster.hub.isolate(follower.id);
    let calls: readonly Watched<unknown>[] = [];
    for (let step = 0; step < 800; step++) {
      calls = calls.filter(({ isSettled }) => !isSettled);
      if (cause === "catches up") {
        if (step === 200) cluster.hub.rejoin(follower.id);
        cluster.propose(leader, text);
      } else if (cause === "has waiting callers" || step % 40 === 0) {
        const length = 8 - calls.length;
        calls = [...calls, ...Array.from({ length }, () => cluster.propose(follower, text))];
      }
      await cluster.run(50);
      const status = leader.replica.status();
      expect([status.term, status.slowMembers ?? []]).toEqual([term, []]);
    }
  },
);

longTest("a link that a follower fills with its commands is not taken for a slow one", async () => {
  const { cluster, links, leader, follower } = await narrow({ callTimeoutMs: 5000 });
  links.bytesPerMs = (from) => (from === follower.id ? rate / 4 : Infinity);
  const { term } = leader.replica.status();
  for (let step = 0; step < 400; step++) {
    cluster.propose(follower, "x".repeat(10_000));
    await cluster.run(100);
    const status = leader.replica.status();
    expect([status.term, status.slowMembers ?? []]).toEqual([term, []]);
  }
  expect(follower.replica.status().overload?.bottleneck).toBe("network");
});
