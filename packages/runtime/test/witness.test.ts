// Two members with state and a witness, which is node 3 unless a test says otherwise.
import { at, joinChunks, type NodeId } from "@quorate/core";
import { explain, type StateMachine } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import { type Cluster, type ClusterOptions, type Member, Watched } from "./cluster.ts";
import { bytesOf, type JournalQuery, textOf } from "./journal.ts";
import { change, newCluster } from "./led.ts";

/** Keeps the commands as lines, with snapshots. */
function lines(): StateMachine<JournalQuery, readonly string[]> {
  let all: string[] = [];
  return {
    apply: (entries) => entries.map(({ data }) => bytesOf(`${all.push(textOf(data))}`)),
    query: () => [...all],
    snapshots: {
      kind: "memory",
      save: () => [bytesOf(JSON.stringify(all))],
      async restore(chunks) {
        const read = [];
        for await (const chunk of chunks) read.push(chunk);
        all = JSON.parse(textOf(joinChunks(read)));
      },
    },
  };
}

/** Every member drops all that it may, after every ten entries. */
const eager: ClusterOptions = {
  snapshotEveryCount: 10,
  snapshotTailCount: 0,
  snapshotTailBytes: 0,
  snapshotKeepBytesMax: 0,
  segmentBytes: 2048,
};

const joining: ClusterOptions = { voters: [], join: true, addresses: new Map() };

function startMember(
  cluster: Cluster,
  id: NodeId,
  options: ClusterOptions = {},
  disk?: MemoryDisk,
) {
  return cluster.start(id, disk, { stateMachine: lines(), ...options });
}

function startWitness(
  cluster: Cluster,
  id: NodeId,
  options: ClusterOptions = {},
  disk?: MemoryDisk,
) {
  return cluster.start(id, disk, { witness: true, reserveBytes: 4096, ...options });
}

/** Returns a group whose last voter is a witness, and which node 1 leads. Only `disk` tells its room. */
async function witnessed(size = 3, options: ClusterOptions = {}, disk?: MemoryDisk) {
  const cluster = newCluster(size, { ...eager, ...options });
  for (let id = 1; id < size; id++) await startMember(cluster, id, { leadsFirst: id === 1 });
  const witness = await startWitness(cluster, size, disk === undefined ? {} : { disk });
  await cluster.untilLed();
  await cluster.until(() => witness.raft.confIndex > 0);
  expect(cluster.leader.id).toBe(1);
  return { cluster, leader: cluster.node(1), other: cluster.node(2), witness };
}

async function writeMany(cluster: Cluster, member: Member, count: number): Promise<void> {
  for (let number = 0; number < count; number++) await cluster.write(member, `${number}`);
}

function findingsOf({ replica }: Member) {
  return explain(replica.status());
}

describe("the log of a witness", () => {
  test("stays short while all voters are up, and no finding is raised", async () => {
    const { cluster, leader, witness } = await witnessed();
    await writeMany(cluster, leader, 200);
    await cluster.run(4000);
    expect(witness.raft.lastIndex).toBe(leader.raft.lastIndex);
    expect(witness.raft.lastIndex - witness.raft.firstIndex).toBeLessThan(10);
    expect(cluster.nodes.flatMap(findingsOf)).toEqual([]);
    expect(leader.replica.members.list().members.map(({ isWitness }) => isWitness)).toEqual([
      undefined,
      undefined,
      true,
    ]);
  });

  test.for([false, true])(
    "gives the surviving member all that it lacks (the witness has restarted: %s)",
    async (restarts) => {
      const { cluster, leader, other } = await witnessed();
      const disk = cluster.kill(other.id).main;
      await writeMany(cluster, leader, 100);
      await cluster.run(4000);
      if (restarts) await startWitness(cluster, 3, {}, cluster.kill(3).main);
      await writeMany(cluster, leader, 20);
      cluster.kill(leader.id);
      const survivor = await startMember(cluster, other.id, {}, disk);
      const next = cluster.propose(survivor, "next", 10_000);
      await cluster.untilSettled([next]);
      expect(textOf(next.value.result)).toBe("121");
      expect(cluster.leader).toBe(survivor);
    },
  );

  test("is reported while it grows, with the time that its disk will last", async () => {
    const disk = new MemoryDisk({ capacityBytes: 4 * 1024 * 1024 });
    const { cluster, leader, other } = await witnessed(3, {}, disk);
    cluster.kill(other.id);
    for (let second = 0; second < 35; second++) {
      await cluster.write(leader, ".".repeat(1000));
      await cluster.run(1000);
    }
    const finding = findingsOf(leader).find(({ code }) => code === "witness_log_grows");
    expect(finding?.message).toMatch(/that node 2 would need.* MiB left, which last \d+/);
  });

  test.for(["is dead", "has a stuck disk"])(
    "leaves room to remove a voter that %s, since commands are refused first",
    async (fault) => {
      const disk = new MemoryDisk({ capacityBytes: 200_000 });
      const { cluster, leader, other, witness } = await witnessed(
        3,
        { snapshotEveryCount: 100_000 },
        disk,
      );
      if (fault === "is dead") cluster.kill(other.id);
      else other.disk.holdsSyncs = true;
      const { lastIndex } = other.raft;
      await cluster.run(2000);
      const codes = new Set<string>();
      for (let round = 0; round < 30; round++) {
        const calls = Array.from({ length: 20 }, () => cluster.propose(leader, ".".repeat(1000)));
        await cluster.untilSettled(calls);
        for (const { code } of calls) codes.add(code);
        await cluster.run(500);
      }
      expect(codes).toEqual(new Set(["resolved", "disk_full"]));
      expect(witness.raft.firstIndex).toBeLessThanOrEqual(lastIndex + 1);
      expect(findingsOf(leader)[0]).toMatchObject({ code: "witness_log_grows", severity: "error" });
      await cluster.done(leader.replica.members.remove(other.id));
      await cluster.run(4000);
      await cluster.write(leader, ".".repeat(1000));
    },
  );

  test("is not cut when other files fill its disk", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    cluster.kill(other.id);
    const { lastIndex } = other.raft;
    await writeMany(cluster, leader, 100);
    witness.memory.capacityBytes = witness.memory.bytes;
    for (let count = 0; count < 10; count++) cluster.propose(leader, ".".repeat(1000));
    await cluster.until(() => witness.replica.status().state === "full");
    await cluster.run(10_000);
    expect(witness.rooms.base.log.base.index).toBeLessThanOrEqual(lastIndex);
  });

  test("does not hold up commands with a full disk, while the others are a majority", async () => {
    const disk = new MemoryDisk();
    const { cluster, leader } = await witnessed(3, {}, disk);
    disk.capacityBytes = disk.bytes;
    await cluster.run(2000);
    expect(await cluster.write(leader, "a")).toBe("1");
  });
});

describe("a witness and the leadership", () => {
  test.for(["is killed", "falls silent"])(
    "it does not campaign if the leader %s and the other member is up to date",
    async (fault) => {
      const { cluster, leader, other, witness } = await witnessed();
      await writeMany(cluster, leader, 5);
      if (fault === "is killed") cluster.kill(leader.id);
      else cluster.links.silence(leader.id);
      await cluster.until(() => other.raft.role === "leader");
      expect(witness.replica.status().counters.elections.started).toBe(0);
      expect(await cluster.write(other, "next")).toBe("6");
    },
  );

  test("it hands over at once to the member that it has brought up to date", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    cluster.links.loses = ({ kind, to }) => kind === "append-entries" && to === other.id;
    await writeMany(cluster, leader, 5);
    cluster.kill(leader.id);
    cluster.links.loses = undefined;
    await cluster.within(300, () => other.raft.role === "leader");
    expect(witness.replica.status().counters.elections.won).toBe(1);
    expect(await cluster.read(other)).toHaveLength(5);
  });

  test("it takes no command while it leads", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    cluster.links.loses = ({ kind, to }) => kind === "append-entries" && to === other.id;
    await writeMany(cluster, leader, 5);
    cluster.kill(leader.id);
    await cluster.until(() => other.raft.leader === witness.id);
    const call = cluster.propose(other, "next");
    await cluster.run(2000);
    expect(witness.raft.lastIndex).toBe(leader.raft.lastIndex + 1);
    cluster.links.loses = undefined;
    await cluster.untilSettled([call]);
    expect(textOf(call.value.result)).toBe("6");
  });

  test("nobody chooses it, whatever its priority", async () => {
    const { cluster, leader, other, witness } = await witnessed(3, { handOverTimeoutMs: 1000 });
    await cluster.done(leader.replica.members.update({ id: witness.id, priority: 100 }));
    const named = new Watched(other.replica.transferLeadership(witness.id));
    await cluster.run(20_000);
    expect(named.code).toBe("invalid_argument");
    cluster.kill(other.id);
    const unnamed = new Watched(leader.replica.transferLeadership());
    await cluster.untilSettled([unnamed]);
    expect(unnamed.code).toBe("transfer_failed");
    await cluster.stop(leader.id);
    await cluster.run(5000);
    expect(witness.replica.status().counters.elections.started).toBe(0);
  });

  test("a leader that is removed asks the other member to take over", async () => {
    const { cluster, leader, other } = await witnessed();
    // The core would choose the witness, which has more of the log.
    cluster.links.delayMs.set(other.id, 20);
    await cluster.done(leader.replica.members.remove(leader.id));
    await cluster.within(500, () => other.raft.role === "leader");
  });

  test("it is not called slow for its distance", async () => {
    const { cluster, leader, witness } = await witnessed();
    cluster.links.delayMs.set(witness.id, 300);
    for (let count = 0; count < 600; count++) {
      await cluster.write(leader, "a");
      await cluster.run(100);
    }
    expect(leader.replica.status().slowMembers).toBeUndefined();
  });
});

describe("a witness and snapshots", () => {
  test("one that has fallen behind is sent a snapshot without the state", async () => {
    const { cluster, leader, witness } = await witnessed();
    const disk = cluster.kill(witness.id).main;
    await writeMany(cluster, leader, 50);
    const back = await startWitness(cluster, witness.id, {}, disk);
    await cluster.until(() => back.raft.appliedIndex === leader.raft.lastIndex);
    expect(back.events.filter(({ kind }) => kind === "snapshot-received")).toMatchObject([
      { bytes: 0 },
    ]);
    expect(back.rooms.base.store.newest?.external).toBe(true);
  });

  test("it sends none to a member that is behind its log", async () => {
    const { cluster, leader, other } = await witnessed();
    const learner = await startMember(cluster, 4, joining);
    await cluster.done(leader.replica.members.add({ id: 4, address: "", as: "learner" }));
    cluster.links.silence(learner.id);
    await writeMany(cluster, leader, 50);
    await cluster.run(4000);
    cluster.links.loses = ({ kind, to }) =>
      to === learner.id || (kind === "append-entries" && to === other.id);
    await writeMany(cluster, leader, 1);
    cluster.kill(leader.id);
    cluster.links.loses = ({ kind, to }) => kind === "append-entries" && to === other.id;
    await cluster.until(() => learner.raft.leader === 3);
    await cluster.run(3000);
    expect(learner.events.map(({ kind }) => kind)).not.toContain("snapshot-received");
    cluster.links.loses = undefined;
    expect(await cluster.read(learner)).toHaveLength(51);
  });
});

describe("changes of members", () => {
  test("a witness joins with no option, and replaces another", async () => {
    const cluster = newCluster(2, eager);
    for (const id of [1, 2]) await startMember(cluster, id, { leadsFirst: id === 1 });
    await cluster.untilLed();
    const { leader } = cluster;
    await writeMany(cluster, leader, 30);
    await startWitness(cluster, 3, joining);
    const added = await cluster.done(leader.replica.members.add({ id: 3, address: "" }));
    expect(added.members[2]).toMatchObject({ id: 3, role: "voter", isWitness: true });
    await startWitness(cluster, 4, joining);
    const second = change(leader, { kind: "add", id: 4, address: "" });
    await cluster.untilSettled([second]);
    expect(second.error.message).toMatch(/^invalid_change: nodes 3 and 4 are witnesses/);
    const replaced = await cluster.done(leader.replica.members.replace(3, { id: 4, address: "" }));
    expect(replaced.confState.voters).toEqual([1, 2, 4]);
  });

  test("the witness is not replaced beside a voter that lags", async () => {
    const { cluster, leader, other } = await witnessed();
    cluster.links.loses = ({ kind, to }) =>
      to === other.id && (kind === "append-entries" || kind.startsWith("snapshot"));
    await writeMany(cluster, leader, 50);
    await startWitness(cluster, 4, joining);
    const replacing = change(leader, { kind: "replace", id: 3, by: { id: 4, address: "" } });
    await cluster.run(10_000);
    expect(leader.raft.confState.voters).toEqual([1, 2, 3]);
    expect(leader.replica.status().memberChange?.waiting).toMatchObject({
      reason: expect.stringContaining("node 2 lacks entries that the witness"),
    });
    cluster.links.loses = undefined;
    await cluster.untilSettled([replacing], 50_000);
    expect(replacing.value.confState.voters).toEqual([1, 2, 4]);
  });

  test("a member that has lost its disk is replaced", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    await writeMany(cluster, leader, 30);
    cluster.kill(leader.id);
    await writeMany(cluster, other, 30);
    const fresh = await startMember(cluster, 4, joining);
    await cluster.done(witness.replica.members.replace(leader.id, { id: 4, address: "" }));
    expect(await cluster.read(fresh)).toHaveLength(60);
    await cluster.run(4000);
    expect(witness.raft.lastIndex - witness.raft.firstIndex).toBeLessThan(20);
  });

  test("the first witness replaces a member that is lost for good", async () => {
    const cluster = newCluster(3, eager);
    for (const id of [1, 2, 3]) await startMember(cluster, id, { leadsFirst: id === 1 });
    await cluster.untilLed();
    cluster.kill(3);
    await startWitness(cluster, 4, joining);
    const view = await cluster.done(
      cluster.leader.replica.members.replace(3, { id: 4, address: "" }),
    );
    expect(view.confState.voters).toEqual([1, 2, 4]);
  });

  test("a voter with state must stay, and the plan warns if it is the only one", async () => {
    const { leader } = await witnessed();
    const { members } = leader.replica;
    expect(() => members.plan({ kind: "set", voters: [3] })).toThrow(/no voter with state/);
    const { warnings } = at(members.plan({ kind: "remove", id: 2 }).steps, 0);
    expect(warnings[0]?.message).toMatch(/only voter with state loses all data/);
  });

  test("a group admits no witness while a member does not know them", async () => {
    const cluster = newCluster(2, eager);
    for (const id of [1, 2]) await startMember(cluster, id, { leadsFirst: id === 1 });
    await cluster.untilLed();
    // An earlier version leaves the call to its table of methods, which refuses it.
    const { witnesses, peers } = cluster.node(2).rooms;
    witnesses.onCall = (from, call) => peers.calls.onCall(from, call);
    await startWitness(cluster, 3, joining);
    const adding = change(cluster.leader, { kind: "add", id: 3, address: "" });
    await cluster.untilSettled([adding]);
    expect(adding.error.message).toMatch(/node 2 runs a version of Quorate without witnesses/);
  });

  test("an empty witness takes nothing from a leader that does not know them", async () => {
    const cluster = newCluster(2, eager);
    for (const id of [1, 2]) await startMember(cluster, id, { leadsFirst: id === 1 });
    await cluster.untilLed();
    await writeMany(cluster, cluster.leader, 30);
    cluster.leader.rooms.members.isWitness = () => false;
    const witness = await startWitness(cluster, 3, joining);
    const adding = change(cluster.leader, { kind: "add", id: 3, address: "" }, { timeoutMs: 5000 });
    await cluster.untilSettled([adding]);
    expect([adding.code, witness.raft.lastIndex]).toEqual(["catch_up_failed", 0]);
  });
});

describe("the kind of a replica", () => {
  test("never changes", async () => {
    const { cluster } = await witnessed();
    const [ofMember, ofWitness] = [cluster.kill(2).main, cluster.kill(3).main];
    await expect(startWitness(cluster, 2, {}, ofMember)).rejects.toThrow(/cannot become a witness/);
    await expect(startMember(cluster, 3, {}, ofWitness)).rejects.toThrow(/is that of a witness/);
  });

  test("a witness takes no state machine, and no call that needs one", async () => {
    const { cluster, witness } = await witnessed();
    await expect(startWitness(cluster, 4, { ...joining, stateMachine: lines() })).rejects.toThrow(
      /leave out stateMachine/,
    );
    const calls = [cluster.propose(witness, "a"), cluster.ask(witness)];
    await cluster.untilSettled(calls);
    expect(calls.map(({ code }) => code)).toEqual(["invalid_argument", "invalid_argument"]);
    expect(witness.replica.status().isWitness).toBe(true);
  });
});
