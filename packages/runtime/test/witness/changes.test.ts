// Failovers and changes of the voters beside a witness that lags. The witness is the last voter, and node 1 leads.
import { isJoint, type NodeId } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import type { Cluster, Member } from "../cluster.ts";
import { change } from "../led.ts";
import { joining, startMember, startWitness, witnessed, writeMany } from "../witnessed.ts";

/** Writes 50 commands that the witness misses, and that the members then drop from their logs. */
async function writeWithout(cluster: Cluster, witness: Member): Promise<void> {
  cluster.links.silence(witness.id);
  await writeMany(cluster, cluster.leader, 50);
  await cluster.run(300);
  expect(cluster.node(2).raft.firstIndex).toBeGreaterThan(witness.raft.lastIndex + 1);
}

/** Kills `ids`, and lets the others hear one another again. */
function lose(cluster: Cluster, ...ids: NodeId[]): void {
  for (const id of ids) cluster.kill(id);
  cluster.links.loses = undefined;
}

/** Writes once in 50 ms for as long as `goesOn`, and returns how long the slowest write took. Each must succeed. */
async function slowestMsWhile(cluster: Cluster, goesOn: () => boolean): Promise<number> {
  const { leader, clock } = cluster;
  const writes: Promise<number>[] = [];
  while (goesOn()) {
    const beganAt = clock.now();
    writes.push(leader.replica.propose("x").then(() => clock.now() - beganAt));
    await cluster.run(50);
  }
  return Math.max(...(await cluster.done(Promise.all(writes))));
}

describe("a new leader lets the witness skip, and can replace its predecessor", () => {
  async function expectRecovery(cluster: Cluster, member: Member): Promise<void> {
    const lostAt = cluster.clock.now();
    await cluster.write(member, "after");
    expect(cluster.clock.now() - lostAt).toBeLessThan(4000);
    const fresh = await startMember(cluster, 9, joining);
    await cluster.done(member.replica.members.replace(1, { id: 9, address: "" }));
    expect(await cluster.read(fresh)).toHaveLength(51);
  }

  test("if two of five voters are lost", async () => {
    const { cluster, witness } = await witnessed(5);
    await writeWithout(cluster, witness);
    lose(cluster, 1, 2);
    await expectRecovery(cluster, cluster.node(3));
  });

  test("if a learner has never answered", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    await cluster.done(leader.replica.members.add({ id: 4, address: "", as: "learner" }));
    await writeWithout(cluster, witness);
    lose(cluster, 1);
    await expectRecovery(cluster, other);
  });

  test("if it has restarted under that predecessor", async () => {
    const { cluster, witness } = await witnessed(5);
    for (const id of [3, 4]) await startMember(cluster, id, {}, cluster.kill(id).main);
    await writeWithout(cluster, witness);
    lose(cluster, 1, 2);
    await expectRecovery(cluster, cluster.node(3));
  });
});

test("a leader that knows nothing of its predecessor waits, and names the voters that it awaits", async () => {
  const { cluster, witness } = await witnessed(5);
  await writeWithout(cluster, witness);
  const [second, third, fourth] = [2, 3, 4].map((id) => cluster.kill(id).main);
  lose(cluster, 1);
  await startMember(cluster, 3, {}, third);
  await startMember(cluster, 4, {}, fourth);
  await cluster.run(40_000);
  const findings = explain(cluster.leader.replica.status());
  expect(findings.map(({ code }) => code)).toEqual(["witness_cannot_skip", "commit_stalled"]);
  expect(findings[0]).toMatchObject({ severity: "error", peers: [1, 2] });
  expect(findings[0]?.message).toMatch(/waited for nodes 1, 2 .* no longer has those entries/);
  expect(findings.map(({ remedy }) => remedy).join()).not.toMatch(/replace/);
  await startMember(cluster, 2, {}, second);
  expect(await cluster.read(cluster.node(3))).toHaveLength(50);
});

describe("under steady writes, beside a distant witness", () => {
  test.for([2, 3])(
    "node %d is replaced, and no write waits for an election timeout",
    async (id) => {
      const { cluster, leader } = await witnessed();
      await (id === 3 ? startWitness : startMember)(cluster, 4, joining);
      for (const far of [3, 4]) cluster.links.delayMs.set(far, 120);
      const replacing = change(leader, { kind: "replace", id, by: { id: 4, address: "" } });
      expect(await slowestMsWhile(cluster, () => !replacing.isSettled)).toBeLessThan(1000);
      expect(replacing.value.confState.voters).toEqual([1, 5 - id, 4]);
    },
  );

  test.for(["add", "replace"] as const)(
    "the commands of a follower keep their order across %s",
    async (kind) => {
      const { cluster, leader, other } = await witnessed(5, { snapshotEveryCount: 1000 });
      await startMember(cluster, 9, joining);
      for (const far of [3, 4, 5, 9]) cluster.links.delayMs.set(far, 33);
      const by = { id: 9, address: "" };
      const changing = change(leader, kind === "add" ? { kind, ...by } : { kind, id: 4, by });
      const texts = Array.from({ length: 100 }, (_, number) => `${number}`);
      for (const text of texts) {
        cluster.propose(other, text);
        await cluster.run(10);
      }
      await cluster.run(500);
      expect([changing.code, await cluster.read(leader)]).toEqual(["resolved", texts]);
    },
  );

  test("a witness that lags skips at once, so that the pause for it is short", async () => {
    const { cluster, leader, witness } = await witnessed(3, {
      snapshotTailCount: 100,
      snapshotKeepBytesMax: 1e6,
    });
    await startMember(cluster, 4, joining);
    await cluster.done(leader.replica.members.add({ id: 4, address: "", as: "learner" }));
    await cluster.run(3000);
    cluster.links.loses = ({ kind, to }) => kind === "append-entries" && to === witness.id;
    for (let count = 0; count < 10; count++) await cluster.write(leader, ".".repeat(10_000));
    const { lastIndex } = leader.raft;
    expect(witness.raft.lastIndex).toBe(lastIndex - 10);
    change(leader, { kind: "replace", id: 2, by: { id: 4, address: "" } });
    await cluster.within(500, () => leader.raft.lastIndex > lastIndex);
    expect(witness.raft.lastIndex).toBe(lastIndex);
  });

  test("no write waits for a change to a witness without room", async () => {
    const { cluster, leader } = await witnessed();
    const disk = new MemoryDisk({ capacityBytes: 2 ** 20 });
    await startWitness(cluster, 4, { ...joining, disk, reserveBytes: 400_000 });
    cluster.links.delayMs.set(4, 120);
    const wish = { kind: "replace", id: 3, by: { id: 4, address: "" } } as const;
    const replacing = change(leader, wish, { timeoutMs: 10_000 });
    await cluster.until(
      () =>
        leader.replica.status().memberChange?.waiting.kind === "turn" &&
        cluster.node(4).raft.lastIndex > 0,
    );
    expect(await slowestMsWhile(cluster, () => !replacing.isSettled)).toBeLessThan(100);
    expect(leader.raft.confState.voters).toEqual([1, 2, 3]);
    expect(replacing.error.message).toMatch(/node 4, the witness, has no disk space/);
  });

  test("the group survives the loss of its leader in the joint configuration", async () => {
    const { cluster, leader, other } = await witnessed();
    await startWitness(cluster, 4, joining);
    for (const far of [3, 4]) cluster.links.delayMs.set(far, 120);
    change(leader, { kind: "replace", id: 3, by: { id: 4, address: "" } });
    // The leader cannot commit the end of the change, and the new witness gets nothing after its start.
    cluster.links.loses = ({ to }) => isJoint(leader.raft.confState) && (to === 1 || to === 4);
    await cluster.until(() => {
      cluster.propose(leader, "x");
      return isJoint(other.raft.confState);
    });
    lose(cluster, 1);
    await cluster.write(other, "after");
    await cluster.until(() => !isJoint(other.raft.confState));
    expect(other.raft.confState.voters).toEqual([1, 2, 4]);
  });
});
