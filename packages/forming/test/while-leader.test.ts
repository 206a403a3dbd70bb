import { at } from "@quorate/core";
import { innerOf, type ReplicaStatus } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Watched } from "../../runtime/test/cluster.ts";
import {
  LeaderRuns,
  leadershipEventsOf,
  stoppedIn,
  stoppedStatus,
  untilAborted,
} from "../../runtime/test/leader-runs.ts";
import { ReplicaFacade } from "../src/facade.ts";
import { group } from "./arbitrated.ts";
import { kindsOf, newText, type Process, replicaOf, votersIn, World } from "./world.ts";

test("a lone instance that closes reports that it no longer leads, and aborts its work", async () => {
  const world = new World();
  const replica = replicaOf(at(await world.joined(1, { expect: 1 }), 0));
  const [runs, events] = [new LeaderRuns(world.clock, replica), leadershipEventsOf(replica)];
  const { term } = replica.status();
  await world.run(100);
  expect(runs.states).toEqual(["live"]);
  await world.done(replica.close());
  expect([runs.states, events]).toEqual([["aborted"], stoppedIn(term)]);
  expect(replica.status()).toMatchObject({ ...stoppedStatus, state: "closed" });
});

test.for(["its state machine", "the instance itself"])(
  "an instance no longer leads by the time that it reports a failure of %s",
  async (what) => {
    const world = new World();
    const stateMachine = newText();
    const one = at(await world.joined(1, { expect: 1, stateMachine }), 0);
    const replica = replicaOf(one);
    const [runs, events] = [new LeaderRuns(world.clock, replica), leadershipEventsOf(replica)];
    const { term } = replica.status();
    let atFailure: [ReplicaStatus, unknown] | undefined;
    replica.subscribe(({ kind }) => {
      if (kind === "failed") atFailure = [replica.status(), runs.states];
    });
    await world.run(100);
    const fail = (): never => {
      throw new Error("a bug");
    };
    if (what === "its state machine") {
      stateMachine.apply = fail;
      void new Watched(replica.propose("a"));
    } else if (replica instanceof ReplicaFacade) replica.end(new Error("a bug"));
    await world.until(() => atFailure !== undefined);
    expect(atFailure).toMatchObject([{ ...stoppedStatus, state: "failed" }, ["aborted"]]);
    await world.done(replica.close());
    expect(events.filter(({ kind }) => kind !== "failed")).toEqual(stoppedIn(term));
  },
);

longTest(
  "the work stops while an instance may not acknowledge, and starts again afterwards",
  async () => {
    const { world, wayOf, leader, second, third } = await group();
    const replica = replicaOf(leader);
    const both = [untilAborted, () => {}].map((work) => new LeaderRuns(world.clock, replica, work));
    const states = (): unknown => both.map((runs) => runs.states.join());
    await world.run(100);
    expect(states()).toEqual(["live", "live"]);
    const { term } = replica.status();
    world.split([third.address]);
    for (const one of [leader, second]) wayOf(one).fail();
    await world.until(() => innerOf(replica).life?.isHeldBack === true, 100);
    await world.run(500);
    expect(states()).toEqual(["aborted", "aborted"]);
    for (const one of [leader, second]) wayOf(one).repair();
    world.split([]);
    await world.until(() => innerOf(replica).life?.isHeldBack === false, 100);
    await world.run(200);
    expect(states()).toEqual(["aborted,live", "aborted,live"]);
    expect(replica.status()).toMatchObject({ role: "leader", term });
  },
);

longTest("ifTerm does not match a term of the same number in another group", async () => {
  const world = new World();
  const { discover } = world;
  const elect = (one: Process | undefined): Promise<unknown> =>
    world.done(replicaOf(one).transferLeadership(replicaOf(one).id));
  /** Founds a group of two voters that knows no other, and lets the second one lead term 2. */
  const found = async (name: string): Promise<Process[]> => {
    const both = [
      ...(await world.joined(1, { expect: 1, address: `${name}-1:7001` })),
      ...(await world.joined(1, { address: `${name}-2:7001` })),
    ];
    await world.until(() => votersIn(both).length === 2, 50);
    await elect(both[1]);
    return both;
  };
  world.discover = (asker) => discover(asker).filter((other) => other[0] === asker[0]);
  const older = await found("a");
  const younger = await found("b");
  const mover = at(younger, 0);
  const replica = replicaOf(mover);
  const runs = new LeaderRuns(world.clock, replica);
  await elect(mover);
  await world.leave(younger.slice(1));
  await world.run(500);
  expect(runs.all.map(({ term }) => term)).toEqual([3]);
  await world.done(replica.propose("x", { ifTerm: 3 }));

  world.discover = discover;
  await world.until(() => kindsOf(mover).includes("yielded"), 1);
  await expect(replica.propose("x", { ifTerm: 3 })).rejects.toMatchObject({ code: "not_leader" });
  await world.until(() => kindsOf(mover).at(-1) === "joined" && votersIn([mover]).length > 0, 50);
  await elect(mover);
  expect(replica.status()).toMatchObject({ role: "leader", term: 3 });
  const late = new Watched(replica.propose("x", { ifTerm: 3 }));
  await world.run(5000);
  expect([late.code, await world.read(older[0])]).toEqual(["not_leader", ""]);

  // The instance has stepped down, so that the work of its next leadership has a term of its own.
  await elect(mover);
  await world.run(500);
  const { term, signal } = at(runs.all, runs.all.length - 1);
  await world.done(replica.propose("y", { ifTerm: term, signal }));
  expect(await world.read(older[0])).toBe("y");
});
