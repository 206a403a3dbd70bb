import { at } from "@quorate/core";
import type { StateMachine } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Watched } from "../../runtime/test/cluster.ts";
import {
  LeaderRuns,
  leadershipEventsOf,
  stoppedIn,
  stoppedStatus,
} from "../../runtime/test/leader-runs.ts";
import { Cluster, Words, words } from "./cluster.ts";
import { RoutedGroup } from "./routed-group.ts";

/** Counts commands. The command "fatal" stops the copy on host 1. */
function counter(host: number): StateMachine<undefined, number> {
  let count = 0;
  return {
    apply: (entries) =>
      entries.map(({ data }) => {
        if (host === 1 && data.length === "fatal".length) throw new Error("a bug");
        return Uint8Array.of(++count);
      }),
    query: () => count,
  };
}

const begin = () => new RoutedGroup(counter).begin();

test.for(["is closed", "loses its copy to a failure"])(
  "a handle that %s reports that it no longer leads, and aborts its work",
  async (how) => {
    const group = await begin();
    const handle = group.handle(1);
    const [runs, events] = [new LeaderRuns(group.clock, handle), leadershipEventsOf(handle)];
    const { term } = handle.status();
    await group.run(100);
    expect(runs.states).toEqual(["live"]);
    void new Watched<unknown>(how === "is closed" ? handle.close() : handle.propose("fatal"));
    await group.run(100);
    expect([runs.states, events]).toEqual([["aborted"], stoppedIn(term)]);
    expect(handle.status()).toMatchObject(stoppedStatus);
  },
);

test("the work begins if a copy leads by the time that its host puts it to use", async () => {
  const group = await begin();
  const runs = new LeaderRuns(group.clock, group.handle(1));
  await group.run(100);
  const show = group.hide(1);
  await group.run(100);
  expect(runs.states).toEqual(["aborted"]);
  show();
  await group.run(100);
  expect(runs.states).toEqual(["aborted", "live"]);
});

test("the work follows the leader of a group from host to host", async () => {
  const cluster = await Cluster.start(3);
  const handles = await cluster.done(
    Promise.all(cluster.nodes.map((host) => host.replica("a", words))),
  );
  const runs = handles.map((handle) => new LeaderRuns(cluster.clock, handle));
  const working = (): number[] =>
    runs.flatMap(({ states }, place) => (states.includes("live") ? [place] : []));
  // The group goes to sleep meanwhile.
  await cluster.run(5000);
  expect(working()).toHaveLength(1);
  const first = at(working(), 0);
  const ifTerm = at(runs, first).all.at(-1)?.term ?? 0;
  await cluster.done(at(handles, first).propose("one", { ifTerm }));
  await cluster.done(at(cluster.nodes, first).close());
  await cluster.until(() => working().length === 1 && working()[0] !== first);
  expect(at(handles, first).status().role).toBe("follower");
});

test("a host that closes aborts the work of a group that has no other copy", async () => {
  const cluster = await Cluster.start(1);
  const host = cluster.node(1);
  const handle = await cluster.done(
    host.replica("a", { stateMachine: new Words(), copies: 1, create: true }),
  );
  const runs = new LeaderRuns(cluster.clock, handle);
  await cluster.until(() => runs.all.length > 0);
  const [events, { term }] = [leadershipEventsOf(handle), handle.status()];
  await cluster.stop(1);
  expect([runs.states, events, cluster.errors]).toEqual([["aborted"], stoppedIn(term), []]);
});

test("a command with ifTerm never leaves its host", async () => {
  const group = await begin();
  const [leader, follower, without] = [group.handle(1), group.handle(2), group.handle(4)];
  await group.done(without.propose("a"));
  group.asked.length = 0;
  const ifTerm = leader.status().term;
  const calls = [leader, follower, without].map((one) => new Watched(one.propose("b", { ifTerm })));
  const invalid = new Watched(without.propose("b", { ifTerm: 1.5 }));
  await group.settle();
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "not_leader", "not_leader"]);
  expect([invalid.code, group.asked]).toEqual(["invalid_argument", []]);
});

test("a command with ifTerm keeps that option on its way through the queue of a new group", async () => {
  const group = await begin();
  group.isProvisional = true;
  const handle = group.handle(1);
  const ifTerm = handle.status().term;
  await group.done(handle.propose("a", { ifTerm }));
  const transfer = group.copy(1).transferLeadership(2);
  const late = new Watched(handle.propose("b", { ifTerm }));
  await group.done(transfer);
  await group.run(500);
  expect([late.code, group.asked]).toEqual(["not_leader", []]);
  expect((await group.done(handle.read(undefined))).answer).toBe(1);
});
