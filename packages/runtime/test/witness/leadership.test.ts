// Two members with state and a witness, which is node 3 unless a test says otherwise.
import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { type ClusterOptions, Watched } from "../cluster.ts";
import { textOf } from "../journal.ts";
import { change, newCluster, tickMs } from "../led.ts";
import { eager, startMember, startWitness, witnessed, writeMany } from "../witnessed.ts";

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

  test("it makes no change of members while it leads, and steps down if nobody catches up", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    cluster.links.loses = ({ kind, to }) => kind === "append-entries" && to === other.id;
    await writeMany(cluster, leader, 5);
    cluster.kill(leader.id);
    await cluster.until(() => other.raft.leader === witness.id);
    const { term } = witness.raft;
    const removing = change(other, { kind: "remove", id: leader.id });
    await cluster.run(2000);
    expect([removing.isSettled, witness.replica.status().memberChange]).toEqual([false, undefined]);
    await cluster.within(12_000, () => witness.raft.role !== "leader" || witness.raft.term > term);
  });

  test("it campaigns after two election timeouts if no other voter does", async () => {
    const { cluster, leader, other, witness } = await witnessed();
    cluster.links.loses = ({ kind, from }) => kind === "pre-vote" && from === other.id;
    cluster.kill(leader.id);
    await cluster.run(1800);
    expect(witness.replica.status().counters.elections.won).toBe(0);
    await cluster.within(4000, () => witness.replica.status().counters.elections.won === 1);
  });

  test("an empty one never campaigns", async () => {
    const cluster = newCluster(3, eager);
    cluster.links.loses = ({ kind, from }) => kind === "pre-vote" && from !== 3;
    for (const id of [1, 2]) await startMember(cluster, id, { leadsFirst: false });
    const witness = await startWitness(cluster, 3);
    await cluster.run(10_000);
    expect(witness.raft.term).toBe(0);
  });

  test("it ignores a request to take over", async () => {
    const { cluster, leader, witness } = await witnessed();
    leader.components.members.isWitness = () => false;
    const transfer = new Watched(leader.replica.transferLeadership(witness.id));
    await cluster.untilSettled([transfer]);
    expect([transfer.code, witness.raft.term]).toEqual(["transfer_failed", leader.raft.term]);
    expect(witness.replica.status().counters.elections.started).toBe(0);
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

  test("a transfer that names nobody goes to the other member", async () => {
    const { cluster, leader, other } = await witnessed();
    await cluster.run(500);
    expect(await cluster.done(leader.replica.transferLeadership())).toBe(other.id);
  });

  test("a leader that is removed asks the other member to take over", async () => {
    // Among voters that are equally far, the core would choose the first.
    const cluster = newCluster(3, eager);
    const leader = await startMember(cluster, 1, { leadsFirst: true });
    await startWitness(cluster, 2);
    const other = await startMember(cluster, 3, { leadsFirst: false });
    await cluster.run(3000);
    expect(cluster.leader).toBe(leader);
    await cluster.done(leader.replica.members.remove(leader.id));
    await cluster.within(500, () => other.raft.role === "leader");
  });

  longTest("it is not called slow for its distance", async () => {
    const { cluster, leader, witness } = await witnessed();
    cluster.links.delayMs.set(witness.id, 300);
    for (let count = 0; count < 600; count++) {
      await cluster.write(leader, "a");
      await cluster.run(100);
    }
    expect(leader.replica.status().slowMembers).toBeUndefined();
  });
});

describe("a witness whose other member is cut off from the leader", () => {
  const leases: ClusterOptions = { raft: { leaseReads: true } };
  const timeoutMs = 1000;

  /** Returns a group whose other member has asked for votes once. Its later requests get lost. */
  async function asked(options: ClusterOptions = {}, { lagsFirst = true } = {}) {
    const group = await witnessed(3, options);
    const { cluster, leader, other, witness } = group;
    await cluster.run(1500);
    const seen = { requestCount: 0, campaignCount: 0 };
    cluster.links.loses = ({ kind, from, to }) => {
      if (kind === "pre-vote" && from === witness.id) seen.campaignCount++;
      if (kind === "pre-vote" && to === witness.id) return seen.requestCount++ > 0;
      return from === leader.id && to === other.id;
    };
    if (lagsFirst) await writeMany(cluster, leader, 5);
    await cluster.until(() => seen.requestCount > 0);
    if (!lagsFirst) await writeMany(cluster, leader, 5);
    await cluster.run(3 * tickMs);
    expect(seen.campaignCount).toBe(0);
    return { ...group, seen };
  }

  test.for([true, false])(
    "campaigns as soon as the leader is killed, if that member has asked before (behind by then: %s)",
    async (lagsFirst) => {
      const { cluster, leader, other } = await asked({}, { lagsFirst });
      cluster.kill(leader.id);
      await cluster.within(50, () => other.raft.role === "leader");
      expect(await cluster.read(other)).toHaveLength(5);
    },
  );

  test("campaigns as soon as its lease has ended, if the leader falls silent", async () => {
    const { cluster, leader, other, seen } = await asked(leases);
    await cluster.write(leader, "last");
    cluster.clockOf(leader.id).pause();
    await cluster.run(timeoutMs - tickMs - 20);
    expect(seen.campaignCount).toBe(0);
    await cluster.within(tickMs + 50, () => other.raft.role === "leader");
  });

  test("keeps the lease that it may owe after a restart, and campaigns when that ends", async () => {
    const { cluster, leader, other, witness, seen } = await asked(leases);
    cluster.kill(leader.id);
    await startWitness(cluster, witness.id, {}, cluster.kill(witness.id).main);
    await cluster.run(2 * tickMs);
    seen.requestCount = 0;
    other.raft.campaign();
    other.components.loop.wake();
    await cluster.run(timeoutMs - 3 * tickMs);
    expect([seen.requestCount > 0, seen.campaignCount]).toEqual([true, 0]);
    await cluster.within(tickMs + 50, () => other.raft.role === "leader");
  });

  test("asks once for each request, and not at every tick", async () => {
    const { cluster, leader, other, witness, seen } = await asked({ earlyElections: false });
    cluster.kill(other.id);
    cluster.kill(leader.id);
    await cluster.until(() => witness.raft.role === "pre-candidate");
    await cluster.run(5 * tickMs);
    expect([seen.campaignCount, witness.replica.status().electionElapsedTicks]).toEqual([0, 5]);
  });

  test.for(["has long caught up", "has led since"])(
    "leaves the next election to that member if it %s",
    async (since) => {
      const { cluster, leader, other, witness, seen } = await asked();
      cluster.links.loses = undefined;
      if (since === "has led since") {
        await cluster.done(leader.replica.transferLeadership(other.id));
        await cluster.done(other.replica.transferLeadership(leader.id));
      }
      await cluster.run(since === "has led since" ? tickMs : 3 * timeoutMs);
      // A new request would tell the witness that the member has caught up.
      cluster.links.loses = ({ kind, from }) => {
        if (kind === "pre-vote" && from === witness.id) seen.campaignCount++;
        return kind === "pre-vote";
      };
      cluster.kill(leader.id);
      await cluster.run(timeoutMs);
      expect(seen.campaignCount).toBe(0);
    },
  );
});
