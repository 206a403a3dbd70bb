// Two members with state, and a witness, node 3, with a narrow link or a small disk.
import { explain } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import type { Cluster, Member } from "../cluster.ts";
import { newCluster } from "../led.ts";
import { NarrowLinks } from "../narrow-link.ts";
import { joining, startMember, startWitness } from "../witnessed.ts";

const text = ".".repeat(20_000);

/** The members keep their logs, so a witness skips only if its leader chooses that. */
const stateMachine = {
  apply: (entries: readonly unknown[]) => entries.map(() => new Uint8Array(0)),
  query: (): string[] => [],
  snapshots: { kind: "memory", save: () => [], restore: () => Promise.resolve() },
} as const;

/** Node 1 leads. The links of the witness carry `bytesPerMs`, and its disk has `capacityBytes`. */
async function group({ bytesPerMs = Infinity, capacityBytes = 2 ** 30, size = 3 }) {
  const cluster = newCluster(size, { segmentBytes: 64 * 1024 });
  const links = new NarrowLinks();
  const networkOf = (id: number) => links.wrap(id, cluster.hub.network(id), cluster.clock);
  for (const id of cluster.voters.filter((each) => each !== 3)) {
    await startMember(cluster, id, { stateMachine, network: networkOf(id), leadsFirst: id === 1 });
  }
  const disk = new MemoryDisk({ capacityBytes });
  const witness = await startWitness(cluster, 3, { disk, network: networkOf(3) });
  await cluster.untilLed();
  await cluster.run(2500);
  links.bytesPerMs = (from, to) => (from === 3 || to === 3 ? bytesPerMs : Infinity);
  return { cluster, disk, witness, leader: cluster.node(1), other: cluster.node(2) };
}

/** Proposes 1 MB a second for `ms`, and returns the different ways in which the calls have ended. */
async function importFor(cluster: Cluster, leader: Member, ms: number): Promise<string[]> {
  const calls = [];
  for (let passedMs = 0; passedMs < ms; passedMs += 100) {
    calls.push(...Array.from({ length: 5 }, () => cluster.propose(leader, text)));
    await cluster.run(100);
  }
  await cluster.untilSettled(calls);
  return [...new Set(calls.map(({ code }) => code))];
}

async function msToWrite(cluster: Cluster, member: Member): Promise<number> {
  const beganAt = cluster.clock.now();
  await cluster.done(member.replica.propose("x", { timeoutMs: 60_000 }));
  return cluster.clock.now() - beganAt;
}

function findingsOf({ replica }: Member) {
  return explain(replica.status());
}

describe("a witness with a narrow link", () => {
  test.for([1, 2])("counts soon after an import, if node %d dies", async (id) => {
    const { cluster, leader } = await group({ bytesPerMs: 100 });
    expect(await importFor(cluster, leader, 900)).toEqual(["resolved"]);
    cluster.kill(id);
    // The backlog would take 8 s, and the frame that has begun to leave takes one.
    expect(await msToWrite(cluster, cluster.node(3 - id))).toBeLessThan(1500);
  });

  test("is named while it cannot keep up, and catches up while it is not needed", async () => {
    const { cluster, leader, witness } = await group({ bytesPerMs: 100 });
    expect(await importFor(cluster, leader, 5000)).toEqual(["resolved"]);
    const finding = findingsOf(leader).find(({ code }) => code === "witness_behind");
    expect(finding?.message).toMatch(/^Node 3, .* more slowly .* tolerates 0 more voter failures/);
    await cluster.run(6000);
    expect([witness.raft.lastIndex, findingsOf(leader)]).toEqual([leader.raft.lastIndex, []]);
  });

  test("is not named for what it has missed while it was away", async () => {
    const { cluster, leader, disk } = await group({});
    cluster.kill(3);
    await importFor(cluster, leader, 2000);
    const witness = await startWitness(cluster, 3, { disk: disk.afterKill() });
    for (let count = 0; count < 30; count++) {
      await cluster.run(100);
      expect(findingsOf(leader).map(({ code }) => code)).not.toContain("witness_behind");
    }
    expect(witness.raft.lastIndex).toBe(leader.raft.lastIndex);
  });
});

describe("a witness with a small disk", () => {
  const capacityBytes = 600_000;

  test("is not filled by two sound members, and does not hold them up", async () => {
    const { cluster, leader, witness } = await group({ capacityBytes });
    const states = new Set<string>();
    witness.replica.subscribe(() => states.add(witness.replica.status().state));
    const beganAt = cluster.clock.now();
    expect(await importFor(cluster, leader, 4000)).toEqual(["resolved"]);
    expect(cluster.clock.now() - beganAt).toBeLessThan(4200);
    expect(states).not.toContain("full");
    const finding = findingsOf(leader).find(({ code }) => code === "witness_behind");
    expect(finding?.message).toMatch(/too little disk space/);
  });

  test.for([0, 700, 1500])(
    "has room to replace a member that freezes %d ms into an import",
    async (afterMs) => {
      const { cluster, leader, other, witness } = await group({ capacityBytes });
      cluster.clock.setTimer(afterMs, () => {
        cluster.hub.meddle(({ from, to }) => (from === other.id || to === other.id ? 0 : 1));
      });
      expect(await importFor(cluster, leader, afterMs + 2000)).toContain("disk_full");
      expect(witness.replica.status().state).toBe("running");
      cluster.kill(other.id);
      await startMember(cluster, 4, { stateMachine, ...joining });
      await cluster.done(leader.replica.members.replace(2, { id: 4, address: "" }));
      await cluster.run(3000);
      await cluster.write(leader, text);
    },
  );

  test("is not filled behind one command that exceeds its offer", async () => {
    const { cluster, leader, other, witness } = await group({ capacityBytes });
    cluster.hub.meddle(({ from, to }) => (from === other.id || to === other.id ? 0 : 1));
    cluster.propose(leader, text.repeat(16));
    await importFor(cluster, leader, 400);
    expect(witness.replica.status().state).toBe("running");
  });

  test("is sent what exceeds its offer, if the other member answers but cannot write", async () => {
    const { cluster, leader, other } = await group({ capacityBytes });
    other.disk.holdsSyncs = true;
    await cluster.write(leader, text.repeat(16));
  });

  test("is not filled while it helps two members of three to commit", async () => {
    const { cluster, leader, witness } = await group({ capacityBytes, size: 4 });
    const states = new Set<string>();
    witness.replica.subscribe(() => states.add(witness.replica.status().state));
    cluster.kill(4);
    expect(await importFor(cluster, leader, 2000)).toContain("resolved");
    expect(states).not.toContain("full");
  });

  test("does not keep back commands that it could never take", async () => {
    const { cluster, leader } = await group({ capacityBytes });
    const calls = Array.from({ length: 3 }, () => cluster.propose(leader, text.repeat(30)));
    await cluster.within(500, () => calls.every(({ code }) => code === "resolved"));
  });

  test("sets no limit once other files have nearly filled it", async () => {
    const { cluster, leader, disk } = await group({ capacityBytes });
    disk.capacityBytes = disk.bytes + 50_000;
    await cluster.run(1500);
    await importFor(cluster, leader, 300);
    const { lastIndex } = leader.raft;
    for (let count = 0; count < 10; count++) cluster.propose(leader, text);
    expect(leader.raft.lastIndex).toBe(lastIndex + 10);
  });

  test("serves again without a restart, once other files have left its disk", async () => {
    const { cluster, leader, other, witness, disk } = await group({ capacityBytes });
    cluster.kill(other.id);
    disk.capacityBytes = disk.bytes;
    await importFor(cluster, leader, 500);
    expect(witness.replica.status().state).toBe("full");
    await cluster.run(20_000);
    disk.capacityBytes = 10 * capacityBytes;
    await cluster.run(3000);
    await cluster.write(leader, text);
  });
});
