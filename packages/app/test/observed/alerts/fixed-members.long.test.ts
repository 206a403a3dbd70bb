import { at } from "@quorate/core";
import { NodeMetrics } from "@quorate/server";
import { expect } from "vitest";
import { Cluster, type ClusterOptions, type Member } from "../../../../runtime/test/cluster.ts";
import { Members } from "../../../../store/test/members.ts";
import { calm, day, fires, lasting, minute, watch, watchNode } from "./fires.ts";
import type { Scraper } from "./scraper.ts";

async function fixed(scraper: Scraper, size = 3, options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.ready(size, options);
  for (const { id, replica } of cluster.nodes) watch(scraper, id, replica);
  await calm(scraper);
  return cluster;
}

function kill(scraper: Scraper, cluster: Cluster, { id }: Member): void {
  cluster.kill(id);
  scraper.targets.set(String(id), undefined);
}

async function writeMany(cluster: Cluster): Promise<void> {
  for (let round = 0; round < 11; round++) {
    await cluster.untilSettled(
      Array.from({ length: 1000 }, () => cluster.propose(cluster.leader, "a")),
    );
  }
}

const ofLostMember = ["MemberNotServing", "HasNoSpareMember", "MemberAcceptsNoData"];

fires(ofLostMember, "when a member is lost", "fixed-members", async (scraper) => {
  const cluster = await fixed(scraper);
  kill(scraper, cluster, at(cluster.followers, 0));
  await lasting(scraper, cluster, minute);
});

fires([...ofLostMember, "MemberFallsBehind"], "under load", "fixed-members", async (scraper) => {
  const cluster = await fixed(scraper);
  kill(scraper, cluster, at(cluster.followers, 0));
  await writeMany(cluster);
  await lasting(scraper, cluster, 5 * minute);
});

fires(
  ["HasNoLeader", "WritesFail", "MemberNotServing", "MemberAcceptsNoData"],
  "when the majority is lost",
  "fixed-members",
  async (scraper) => {
    const cluster = await fixed(scraper);
    const { leader, followers } = cluster;
    for (const each of followers) kill(scraper, cluster, each);
    await scraper.follow(6 * minute, async (ms) => {
      cluster.propose(leader, "a");
      await cluster.run(ms, 100);
    });
  },
);

fires(["MemberAppliesSlowly"], "when a state machine hangs", "fixed-members", async (scraper) => {
  const cluster = await fixed(scraper);
  at(cluster.followers, 0).journal.holdsApplies = true;
  await writeMany(cluster);
  await lasting(scraper, cluster, minute);
});

fires(["DiskFull"], "at once", "fixed-members", async (scraper) => {
  const cluster = await fixed(scraper, 3, { segmentBytes: 4096 });
  const { memory, replica } = at(cluster.followers, 0);
  memory.intercept = ({ kind }) => (kind === "create" ? "full" : undefined);
  while (replica.status().state === "running") {
    await cluster.write(cluster.leader, ".".repeat(1000));
  }
  await scraper.scrape();
});

fires(["DiskSlow", "VoterSlow"], "when syncs take 300 ms", "fixed-members", async (scraper) => {
  const cluster = await fixed(scraper);
  const { disk, clock } = at(cluster.followers, 0);
  disk.beforeSync = () => new Promise((resolve) => clock.setTimer(300, resolve));
  await scraper.follow(11 * minute, async (ms) => {
    for (let left = ms; left > 0; left -= 500) {
      cluster.propose(cluster.leader, "a");
      await cluster.run(500, 100);
    }
  });
});

fires(["LeaderKeepsChanging"], "after eight handovers", "fixed-members", async (scraper) => {
  const cluster = await fixed(scraper);
  await scraper.follow(2 * minute, async () => {
    await cluster.done(cluster.leader.replica.transferLeadership());
    await cluster.run(1000);
  });
});

fires(["SnapshotsFail"], "at the first failure", "fixed-members", async (scraper) => {
  const save = (): never => {
    throw new Error("a bug");
  };
  const cluster = await fixed(scraper, 3, {
    stateMachine: {
      apply: (entries) => entries.map(() => new Uint8Array(0)),
      query: () => [],
      snapshots: { kind: "memory", save, restore: async () => {} },
    },
  });
  await cluster.write(cluster.leader, "a");
  await expect(cluster.done(cluster.leader.replica.snapshot())).rejects.toThrow("a bug");
  await scraper.scrape();
});

for (const [limit, sizes, options] of [
  ["its limit", { memoryBytesMax: 400_000 }, {}],
  ["its heap", {}, { objectBytesMax: 400_000 }],
] as const) {
  fires(["MemoryLow"], `before the keys fill ${limit}`, "fixed-members", async (scraper) => {
    const members = new Members();
    members.sizes = { ...members.sizes, memoryBytesMax: 1e9, ...sizes };
    for (const id of [1, 2, 3]) await members.start(id, options);
    await members.run(4000);
    const { replica, store } = members.leader;
    watchNode(scraper, 1, new NodeMetrics()).watch(replica, store);
    await calm(scraper);
    for (let count = 0; store.machine.objectBytes < 320_000; count++) {
      const key = String(count).padStart(1000, "0");
      await members.done(store.write({ kind: "put", key, value: "" }));
    }
    await lasting(scraper, members, minute);
  });
}

fires(
  ["MemoryLow"],
  "when the application has filled the heap",
  "fixed-members",
  async (scraper) => {
    let isFull = false;
    const cluster = await fixed(scraper, 3, { memoryBytesMax: 1e9, isMemoryFull: () => isFull });
    isFull = true;
    await lasting(scraper, cluster, minute);
  },
);

fires(["UpgradeUnfinished"], "a day after it began", "fixed-members", async (scraper) => {
  const members = new Members();
  for (const id of [1, 2, 3]) {
    const { replica, store } = await members.start(id, id === 3 ? { formatMax: 3 } : {});
    watchNode(scraper, id, new NodeMetrics()).watch(replica, store);
  }
  scraper.interval = 4 * minute;
  await members.run(4000);
  await calm(scraper);
  scraper.stay(day);
});
