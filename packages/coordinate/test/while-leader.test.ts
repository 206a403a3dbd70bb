// The replica of a store whose member has a thread of its own.
import { at, RaftError } from "@quorate/core";
import { encodePlainCommand } from "@quorate/store";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Watched } from "../../runtime/test/cluster.ts";
import { LeaderRuns, leadershipEventsOf, stoppedIn } from "../../runtime/test/leader-runs.ts";
import { componentsOf } from "../../runtime/test/components.ts";
import { Group } from "./linked-group.ts";

test("ifTerm crosses to the member's thread", async () => {
  const [group, { replica }] = await Group.of(3);
  const command = encodePlainCommand({ kind: "delete", key: Uint8Array.of(1) });
  const { term } = replica.status();
  const calls = [
    replica.propose(command, { ifTerm: term }),
    replica.propose(command, { ifTerm: term + 1 }),
    at(group.followers, 0).replica.propose(command, { ifTerm: term }),
  ].map((call) => new Watched(call));
  await group.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "not_leader", "not_leader"]);
});

test.for(["closes", "dies"])("the work of whileLeader ends when the thread %s", async (how) => {
  const [group, { store, replica, connection }] = await Group.of(1);
  const [runs, events] = [new LeaderRuns(group.clock, replica), leadershipEventsOf(replica)];
  const { term } = replica.status();
  await group.run(100);
  expect(runs.states).toEqual(["live"]);
  if (how === "dies") connection.fail(new RaftError("stopped", "it died"));
  await group.done(store.close());
  expect([runs.states, events.slice(0, 2)]).toEqual([["aborted"], stoppedIn(term)]);
});

longTest(
  "an application that was blocked for long hears that its member no longer leads",
  async () => {
    const [group, { replica, far, pair }] = await Group.of(3);
    const runs = new LeaderRuns(group.clock, replica);
    await group.run(100);
    const resume = pair.toApplication.stall();
    const { events } = componentsOf(far.replica);
    for (let count = 0; count < 10_000; count++) events.emit({ kind: "peer-connected", peer: 9 });
    await group.done(far.replica.transferLeadership());
    resume();
    await group.run(100);
    expect(runs.states).toEqual(["aborted"]);
  },
);
