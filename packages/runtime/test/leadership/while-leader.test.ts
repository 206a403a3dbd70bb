import { at } from "@quorate/core";
import { describe, expect, test } from "vitest";
import { Cluster, type Member, Watched } from "../cluster.ts";
import {
  LeaderRuns,
  leadershipEventsOf,
  type Run,
  stoppedIn,
  stoppedStatus,
  untilAborted,
} from "../leader-runs.ts";
import { led } from "../led.ts";

async function elect(cluster: Cluster, id: number): Promise<void> {
  await cluster.done(cluster.node(id).replica.transferLeadership(id));
  await cluster.run(300);
}

async function fail(cluster: Cluster, member: Member): Promise<void> {
  member.journal.failure = new Error("the database is gone");
  cluster.propose(member, "fatal");
  await cluster.until(() => member.replica.status().state === "failed");
}

describe("a replica reports that it no longer leads", () => {
  test("when it fails, and only once", async () => {
    const cluster = await Cluster.ready(3);
    const { leader } = cluster;
    const events = leadershipEventsOf(leader.replica);
    await fail(cluster, leader);
    expect(leader.replica.status()).toMatchObject(stoppedStatus);
    await cluster.done(leader.replica.close());
    expect(events).toMatchObject([...stoppedIn(leader.raft.term), { kind: "failed" }]);
  });

  test.for([1, 3])("when it closes without a successor, in a group of %i", async (size) => {
    const cluster = await led(size, { handOverTimeoutMs: 500 });
    const { replica, raft } = cluster.leader;
    const [events, { term }] = [leadershipEventsOf(replica), raft];
    cluster.links.silence(1);
    await cluster.done(replica.close());
    expect(events).toEqual(stoppedIn(term));
    expect(replica.status()).toMatchObject({ ...stoppedStatus, leadershipEnd: "shutting-down" });
  });

  test("but not if it is a follower", async () => {
    const cluster = await led(3);
    const events = leadershipEventsOf(cluster.node(2).replica);
    await cluster.stop(2);
    expect(events).toEqual([]);
  });
});

describe("the work of whileLeader", () => {
  test("runs only at the leader, and follows the leadership", async () => {
    const cluster = await led(3);
    const runs = cluster.nodes.map(({ replica }) => new LeaderRuns(cluster.clock, replica));
    await cluster.settle();
    expect(runs.map(({ states }) => states)).toEqual([["live"], [], []]);
    await elect(cluster, 2);
    expect(runs.map(({ states }) => states)).toEqual([["aborted"], ["live"], []]);
    expect(at(runs, 1).all[0]?.term).toBe(cluster.node(2).raft.term);
    expect(at(runs, 0).all[0]?.signal.reason).toMatchObject({ code: "leadership_lost" });
  });

  test("starts only once the commands of all earlier terms are applied", async () => {
    const cluster = await led(3);
    const { journal, replica, raft } = cluster.node(2);
    const seen: string[][] = [];
    const runs = new LeaderRuns(cluster.clock, replica, () => seen.push([...journal.commands]));
    journal.holdsApplies = true;
    await cluster.write(cluster.leader, "earlier");
    await cluster.run(100);
    const transfer = new Watched(cluster.leader.replica.transferLeadership(2));
    await cluster.until(() => raft.role === "leader" && transfer.isSettled);
    await cluster.run(500);
    expect(runs.all).toEqual([]);
    journal.holdsApplies = false;
    journal.release();
    await cluster.run(200);
    expect(seen).toEqual([["earlier"]]);
  });

  const ends: Record<string, (cluster: Cluster, leader: Member) => Promise<unknown>> = {
    "a transfer": (cluster) => elect(cluster, 2),
    "the loss of the majority": (cluster, { raft }) => {
      cluster.hub.isolate(1);
      return cluster.until(() => raft.role !== "leader");
    },
    "a removal": (cluster) => cluster.done(cluster.node(2).replica.members.remove(1)),
    "a failure": fail,
    "a close": (cluster) => cluster.stop(1),
  };
  const works = { waits: untilAborted, "has returned": () => {} };
  const cases = Object.entries(ends).flatMap(([end, cause]) =>
    Object.entries(works).map(([state, work]) => ({ end, cause, state, work })),
  );

  test.for(cases)("that $state is aborted by $end", async ({ cause, work }) => {
    const cluster = new Cluster(3, { addresses: new Map([1, 2, 3].map((id) => [id, `${id}`])) });
    await cluster.found();
    const { leader } = cluster;
    const runs = new LeaderRuns(cluster.clock, leader.replica, work);
    await cluster.run(100);
    expect(runs.states).toEqual(["live"]);
    await cause(cluster, leader);
    await cluster.run(100);
    expect([runs.states, runs.printed]).toEqual([["aborted"], []]);
  });

  test("that throws is reported, and starts again after pauses that grow", async () => {
    const reported: unknown[] = [];
    const cluster = await led(1, { onFunctionError: (error) => reported.push(error) });
    const { clock, leader } = cluster;
    const error = new Error("a bug");
    const startsMs: number[] = [];
    const runs = new LeaderRuns(clock, leader.replica, async (run) => {
      const count = startsMs.push(clock.now());
      if (count === 3) await new Promise<void>((resolve) => clock.setTimer(40_000, resolve));
      if (count > 3) return untilAborted(run);
      throw error;
    });
    await cluster.until(() => startsMs.length === 4, 100);
    const gapsMs = startsMs.slice(1).map((ms, before) => ms - at(startsMs, before));
    expect(gapsMs).toEqual([1000, 2000, 40_000 + 1000]);
    expect(runs.states).toEqual(["aborted", "aborted", "aborted", "live"]);
    expect([reported, runs.printed]).toEqual([[error, error, error], []]);
  });

  test("that throws because its leadership has ended is not reported", async () => {
    const cluster = await led(3);
    const runs = new LeaderRuns(cluster.clock, cluster.leader.replica, async (run) => {
      await untilAborted(run);
      run.signal.throwIfAborted();
    });
    await cluster.settle();
    await elect(cluster, 2);
    expect([runs.states, runs.printed]).toEqual([["aborted"], []]);
  });

  test("that returns waits for the next term", async () => {
    const cluster = await led(3);
    const runs = new LeaderRuns(cluster.clock, cluster.leader.replica, () => {});
    await cluster.run(5000, 100);
    expect(runs.states).toEqual(["live"]);
    await elect(cluster, 2);
    await elect(cluster, 1);
    expect(runs.states).toEqual(["aborted", "live"]);
  });

  test("that ignores its signal holds up the next run, and causes one warning", async () => {
    const cluster = await led(3);
    const endings: (() => void)[] = [];
    const work = (): Promise<void> => new Promise((resolve) => endings.push(resolve));
    const runs = new LeaderRuns(cluster.clock, cluster.leader.replica, work);
    await cluster.settle();
    await elect(cluster, 2);
    await elect(cluster, 1);
    await cluster.run(9000, 100);
    expect(runs.printed).toEqual([]);
    await cluster.run(12_000, 100);
    expect(runs.states).toEqual(["aborted"]);
    expect(runs.printed.map(String)).toEqual([expect.stringContaining("pass the signal")]);
    at(endings, 0)();
    await cluster.settle();
    expect(runs.states).toEqual(["aborted", "live"]);
  });

  test("can be stopped for good, which waits for its end", async () => {
    const cluster = await led(3);
    const { clock, leader } = cluster;
    const slow = async (run: Run): Promise<void> => {
      await untilAborted(run);
      await new Promise<void>((resolve) => clock.setTimer(500, resolve));
    };
    const runs = new LeaderRuns(clock, leader.replica, slow);
    const unbegun = new LeaderRuns(clock, leader.replica);
    await unbegun.stop();
    await cluster.settle();
    const stopping = new Watched(runs.stop());
    await cluster.run(400);
    expect([runs.states, stopping.code]).toEqual([["aborted"], "pending"]);
    await cluster.untilSettled([stopping], 200);
    await elect(cluster, 2);
    await elect(cluster, 1);
    expect([runs.states, unbegun.states]).toEqual([["aborted"], []]);
    // This fails if a timer is left.
    await cluster.close();
  });
});
