// Two members with state and a witness, which is node 3 unless a test says otherwise.
import { at } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import type { Member } from "../cluster.ts";
import { textOf } from "../journal.ts";
import { change, newCluster } from "../led.ts";
import {
  eager,
  joining,
  lines,
  startMember,
  startWitness,
  witnessed,
  writeMany,
} from "../witnessed.ts";

function findingsOf({ replica }: Member) {
  return explain(replica.status());
}

describe("the log of a witness", () => {
  longTest("stays short while all voters are up, and no finding is raised", async () => {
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

  test("loses nothing after a restart, until a leader has called", async () => {
    const { cluster, leader } = await witnessed();
    cluster.links.loses = ({ kind, to }) => kind === "call" && to === 3;
    const witness = await startWitness(cluster, 3, {}, cluster.kill(3).main);
    await cluster.until(() => witness.raft.leader === leader.id);
    await writeMany(cluster, leader, 30);
    await cluster.run(4000);
    expect([witness.raft.lastIndex, witness.raft.firstIndex]).toEqual([leader.raft.lastIndex, 1]);
  });

  test("has the usual tail before what a member lacks", async () => {
    const tail = { snapshotTailCount: 5, snapshotTailBytes: 1000, snapshotKeepBytesMax: 1000 };
    const { cluster, leader, other, witness } = await witnessed(3, tail);
    await writeMany(cluster, leader, 20);
    await cluster.run(200);
    cluster.kill(other.id);
    await writeMany(cluster, leader, 50);
    await cluster.run(4000);
    expect(witness.raft.firstIndex).toBe(other.raft.lastIndex - 4);
  });

  longTest("is reported while it grows, with the time that its disk will last", async () => {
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
    expect(witness.components.log.base.index).toBeLessThanOrEqual(lastIndex);
  });

  test("does not hold up commands with a full disk, while the others are a majority", async () => {
    const disk = new MemoryDisk();
    const { cluster, leader } = await witnessed(3, {}, disk);
    disk.capacityBytes = disk.bytes;
    await cluster.run(2000);
    expect(await cluster.write(leader, "a")).toBe("1");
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
    expect(back.components.store.newest?.external).toBe(true);
  });

  test("a member with state refuses such a snapshot", async () => {
    const { cluster, leader, other } = await witnessed();
    const disk = cluster.kill(other.id).main;
    await writeMany(cluster, leader, 50);
    leader.components.members.isWitness = (id) => id !== leader.id;
    const back = await startMember(cluster, other.id, {}, disk);
    await cluster.run(2000);
    const kinds = back.events.map(({ kind }) => kind);
    expect(kinds).toContain("message-refused");
    expect(kinds).not.toContain("snapshot-received");
  });

  test("a new one skips nothing that the old voters alone have committed in a joint change", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    const fresh = await startWitness(cluster, 4, joining);
    await cluster.done(leader.replica.members.add({ id: 4, address: "", as: "learner" }));
    await cluster.run(1000);
    // A leader of 0.9.0 appends commands after a joint change, and the old voters commit all at one acknowledgement.
    Object.defineProperty(leader.components.witnesses.keeper, "checkCommand", {
      value: () => undefined,
    });
    const { lastIndex } = leader.raft;
    const cutOff = new Set([other.id, witness.id, fresh.id]);
    cluster.links.loses = ({ to }) => leader.raft.lastIndex > lastIndex && cutOff.has(to);
    const replacing = change(leader, { kind: "replace", id: 3, by: { id: 4, address: "" } });
    await cluster.until(() => leader.raft.lastIndex > lastIndex);
    for (let count = 0; count < 30; count++) cluster.propose(leader, `${count}`);
    await cluster.until(() => leader.raft.lastIndex > lastIndex + 30);
    cutOff.delete(witness.id);
    await cluster.until(() => leader.raft.firstIndex > lastIndex + 10);
    cutOff.delete(fresh.id);
    await cluster.run(5000);
    expect([fresh.raft.lastIndex, leader.raft.confState.votersOutgoing]).toEqual([
      lastIndex,
      [1, 2, 3],
    ]);
    cutOff.clear();
    await cluster.untilSettled([replacing]);
    expect(replacing.value.confState.voters).toEqual([1, 2, 4]);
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
    expect(cluster.node(3).events.map(({ kind }) => kind)).not.toContain("snapshot-given-up");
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
    expect(JSON.stringify(leader.replica.status().memberChange?.waiting)).toContain(
      "node 2 lacks entries that the witness",
    );
    cluster.links.loses = undefined;
    await cluster.untilSettled([replacing], 50_000);
    expect(replacing.value.confState.voters).toEqual([1, 2, 4]);
  });

  test("a replacement that waits for a lost voter gives way to the replacement of that voter", async () => {
    const { cluster, leader, other } = await witnessed();
    cluster.kill(other.id);
    for (const id of [4, 5]) await startMember(cluster, id, joining);
    const first = change(leader, { kind: "replace", id: leader.id, by: { id: 4, address: "" } });
    await cluster.run(3000);
    expect(leader.raft.confState.learners).toEqual([4]);
    const second = change(leader, { kind: "replace", id: other.id, by: { id: 5, address: "" } });
    await cluster.untilSettled([second, first]);
    expect(second.value.confState).toMatchObject({ voters: [1, 3, 5], learners: [4] });
    expect(first.error.message).toMatch(
      /^catch_up_failed: another change .*: node 2 lacks entries/,
    );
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
    const { witnesses, peers } = cluster.node(2).components;
    witnesses.onCall = (from, call) => peers.calls.onCall(from, call);
    await startWitness(cluster, 3, joining);
    const adding = change(cluster.leader, { kind: "add", id: 3, address: "" });
    await cluster.untilSettled([adding]);
    expect(adding.error.message).toMatch(/node 2 runs a version of Quorate without witnesses/);
  });

  test("a group admits no witness if its companion refuses them, as a store's does", async () => {
    const answer = (request: Uint8Array) => Promise.resolve(request);
    const companion = {
      witnessRefusal: "this group polls its members",
      start() {},
      answer,
      stop() {},
    };
    const cluster = newCluster(1, eager);
    const leader = await startMember(cluster, 1, { companion });
    await startWitness(cluster, 2, joining);
    const adding = change(leader, { kind: "add", id: 2, address: "" });
    await cluster.untilSettled([adding]);
    expect(adding.error.message).toMatch(/is a witness, but this group polls its members/);
  });

  test("an empty witness takes nothing from a leader that does not know them", async () => {
    const cluster = newCluster(2, eager);
    for (const id of [1, 2]) await startMember(cluster, id, { leadsFirst: id === 1 });
    await cluster.untilLed();
    await writeMany(cluster, cluster.leader, 30);
    cluster.leader.components.members.isWitness = () => false;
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
