// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { type ConfState, at, isJoint } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import {
  changesAt,
  findingsOf,
  followersOf,
  formed,
  newPlatform,
  writesWithin,
} from "../platforms.ts";

test("16: an old address with an empty folder gets a new id, and the vote", async () => {
  const platform = await formed(3);
  const old = at(followersOf(platform), 0);
  platform.kill([old]);
  const fresh = platform.startOne({ address: old.address });
  await platform.heal();
  expect(fresh.status?.id).toBe(4);
  expect(fresh.isVoter).toBe(true);
});

longTest("16: the id of an instance that has left is not given out again", async () => {
  const platform = await formed(3);
  for (const id of [4, 5]) {
    const visitor = platform.startOne();
    await platform.ready([visitor]);
    expect(visitor.status?.id).toBe(id);
    await platform.stop([visitor]);
    await platform.pass(1000);
    expect(platform.leader.status.confState.learners).toEqual([]);
  }
});

longTest(
  "7: replacements get no votes beside a dead voter, so their deaths cost nothing",
  async () => {
    const platform = await formed(3);
    const changes = changesAt(platform.leader);
    platform.kill([at(followersOf(platform), 0)], "power");
    const fresh = platform.start(3);
    await platform.pass(8000);
    platform.kill(fresh.slice(1), "power");
    expect(await writesWithin(platform, 7000)).toBe(true);
    await platform.heal();
    expect(changes.filter(({ voters }) => voters.length !== 3)).toEqual([]);
  },
);

longTest("8: slow deaths leave three voters, however long they stay dead", async () => {
  const platform = await formed(5);
  const changes = changesAt(platform.leader);
  for (let count = 0; count < 3; count++) {
    await platform.heal();
    platform.kill([at(followersOf(platform), 0)], "power");
  }
  await platform.pass(75_000);
  expect(Math.min(...changes.map(({ voters }) => voters.length))).toBe(3);
  expect(platform.leader.status.confState.learners).toEqual([]);
});

longTest("8: a short split moves no vote", async () => {
  const platform = await formed(4);
  const changes = changesAt(platform.leader);
  await platform.pass(3000);
  platform.split([at(followersOf(platform), 0)]);
  await platform.pass(6000);
  platform.split([]);
  await platform.pass(8000);
  expect(changes).toEqual([]);
});

longTest("11: of five instances that have lasted all vote, and outlive two at once", async () => {
  const platform = newPlatform();
  await platform.ready(platform.start(5));
  await platform.pass(10_000);
  expect(platform.voters).toHaveLength(3);
  await platform.heal();
  platform.kill([platform.leader, at(followersOf(platform), 0)], "power");
  await platform.heal();
  expect(platform.leader.status.voters).toHaveLength(3);
});

longTest("20: the next leader finishes the swap in which the last one died", async () => {
  const platform = await formed(4);
  const { leader } = platform;
  const leaver = at(followersOf(platform), 0);
  const changes = changesAt(leader);
  leaver.stop();
  expect(await platform.pass(1000, () => changes.some(isJoint))).toBe(true);
  platform.kill([leader], "power");
  await platform.stop([leaver]);
  expect(leaver.has("left")).toBe(true);
  platform.startOne();
  await platform.heal();
});

longTest("21: blocked event loops, and the instances that they attract, move no vote", async () => {
  const platform = await formed(3);
  const { draw, voters } = platform;
  const changes = voters.map(changesAt);
  for (let round = 0; round < 4; round++) {
    if (round < 3) platform.startOne();
    for (const process of platform.running) process.pause(draw.between(500, 4000));
    await platform.pass(4500);
  }
  await platform.ready(platform.running);
  expect(changes.flat().filter((change) => change.voters.join() !== "1,2,3")).toEqual([]);
  expect(platform.running.some((process) => process.has("removed"))).toBe(false);
});

longTest("21: a leader that was paused itself does not take the others for gone", async () => {
  const platform = await formed(4);
  const changes = changesAt(platform.leader);
  for (const process of platform.running) process.pause(process.isVoter ? 70_000 : 72_000);
  await platform.pass(75_000);
  await platform.heal();
  expect(changes).toEqual([]);
});

longTest("22: a status names the zone that holds a majority, until a vote has moved", async () => {
  const platform = newPlatform();
  const crowded = platform.start(2, { zone: "a" });
  platform.startOne({ zone: "b" });
  await platform.heal();
  await platform.pass(3000);
  expect(findingsOf(platform.leader)).toContain("voters_not_spread");
  platform.startOne({ zone: "c" });
  await platform.pass(25_000);
  expect(findingsOf(platform.leader)).not.toContain("voters_not_spread");
  platform.kill(crowded, "power");
  await platform.heal();
});

longTest(
  "15: joiners that crash in a loop cost no majority, keep nobody out, and are forgotten",
  async () => {
    const platform = await formed(3);
    const changes = changesAt(platform.leader);
    platform.kill([at(followersOf(platform), 0)]);
    await platform.pass(10_000);
    for (let count = 0; count < 45; count++) {
      const joiner = platform.startOne();
      await platform.pass(count % 15 === 0 ? 2500 : 5 * count);
      platform.kill([joiner]);
    }
    expect(changes.length).toBeGreaterThan(32);
    const living = platform.voters.map(({ id }) => id);
    const othersIn = ({ voters }: ConfState): number[] =>
      voters.filter((id) => !living.includes(id));
    expect(changes.filter((one) => one.voters.length !== 3 || othersIn(one).length > 1)).toEqual(
      [],
    );
    platform.startOne();
    await platform.heal();
    await platform.pass(65_000);
    const { members, removed } = platform.leader.replica?.members.list() ?? {};
    expect(members).toHaveLength(3);
    expect(removed).toHaveLength(32);
  },
);
