import { assert } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { kindsOf, replicaOf, countsOf, votersIn, World } from "./world.ts";

test("three instances found one group within five seconds, and a fourth joins within one", async () => {
  const world = new World();
  const first = await world.joined(3);
  expect(world.clock.now()).toBeLessThan(5000);
  expect(first.map(kindsOf)).toEqual(first.map(() => ["founded", "joined"]));
  expect(first.map(({ warnings }) => warnings.map(({ code }) => code))).toEqual(
    first.map(() => ["log_lost"]),
  );
  await world.write(first[0], "a");
  const beganAt = world.clock.now();
  const [fourth] = await world.joined(1);
  expect(world.clock.now() - beganAt).toBeLessThan(1000);
  expect(
    (await world.done(replicaOf(fourth).read(undefined, { consistency: "local" }))).answer,
  ).toBe("a");
  expect([replicaOf(fourth).id, countsOf(fourth), fourth?.warnings]).toEqual([4, "3+1", []]);
});

test("two instances wait, and say once what for", async () => {
  const world = new World();
  const [one] = world.add(2);
  await world.run(40_000);
  expect(one?.instance.status()).toMatchObject({ phase: "seeking" });
  expect(one?.warnings.map(({ reason }) => reason)).toEqual([
    expect.stringContaining("2 of the 3 instances"),
  ]);
});

test("the state outlives a deploy of all instances at once, and of the only one", async () => {
  const world = new World();
  const old = await world.joined(3);
  await world.write(old[0], "a");
  const next = await world.joined(3);
  expect(await world.leave(old)).toBeLessThan(1000);
  await world.write(next[0], "b");
  await world.run(1000);
  expect(countsOf(next[0])).toBe("3+0");
  expect(await world.leave(next.slice(1))).toBeLessThan(1000);
  const [last] = await world.joined(1);
  expect(await world.leave(next.slice(0, 1))).toBeLessThan(1000);
  await world.write(last, "c");
  await world.run(1000);
  expect([await world.read(last), countsOf(last)]).toEqual(["abc", "1+0"]);
  expect(await world.leave(last ? [last] : [])).toBeLessThan(1000);
});

longTest("seven instances have five voters, and outlive three deaths in turn", async () => {
  const world = new World();
  let all = await world.joined(7);
  expect(countsOf(all[0])).toBe("3+4");
  await world.run(21_000);
  const counts = [countsOf(all[0])];
  for (let death = 0; death < 3; death++) {
    const [dead] = votersIn(all);
    assert(dead !== undefined, "somebody votes");
    world.kill(dead.pid);
    all = all.filter((one) => one !== dead);
    await world.run(15_000);
    counts.push(`${votersIn(all).length} of ${replicaOf(all[0]).status().voters.length}`);
  }
  expect(counts).toEqual(["5+2", "5 of 5", "5 of 5", "3 of 3"]);
  await world.run(60_000);
  expect(countsOf(all[0])).toBe("3+1");
});

test("all stop at once, and return with their folders", async () => {
  const world = new World();
  const old = await world.joined(3);
  await world.write(old[0], "a");
  expect(await world.leave(old)).toBeLessThan(1000);
  const next = old.flatMap(({ disk }) => world.add(1, { disk }));
  await world.until(() => next.every(({ replica }) => replica !== undefined));
  expect(await world.read(next[0])).toBe("a");
  expect(next.map(kindsOf)).toEqual(next.map(() => ["joined"]));
});

longTest(
  "an instance that was cut off and removed joins anew, under the same replica",
  async () => {
    const world = new World();
    const all = await world.joined(4);
    const [away, other] = all;
    assert(away !== undefined, "there are four");
    await world.write(away, "a");
    world.split([away.address]);
    await world.run(65_000);
    await world.write(other, "b");
    expect(away.instance.status().phase).toBe("stranded");
    world.split([]);
    await world.until(() => away.events.length === 4);
    expect(kindsOf(away)).toEqual(["founded", "joined", "removed", "joined"]);
    await world.write(away, "c");
    expect([await world.read(away), replicaOf(away).id]).toEqual(["abc", 5]);
    expect((await away.disk.list()).filter((name) => name.endsWith(".removed"))).toEqual([]);
  },
);

longTest(
  "nothing is founded beside a survivor, which continues once any instance is told to",
  async () => {
    const world = new World();
    const [survivor, ...dead] = await world.joined(3, { onLoss: "stop" });
    await world.write(survivor, "a");
    for (const one of dead) world.kill(one.pid);
    const waiting = world.add(3);
    await world.run(70_000);
    expect(waiting.flatMap(kindsOf)).toEqual([]);
    expect(waiting[0]?.warnings[0]?.reason).toContain("npx --no-install quorate continue");
    const [told] = await world.joined(1, { onLoss: "continue" });
    expect(kindsOf(survivor)).toEqual(["founded", "joined", "continued", "joined"]);
    await world.write(survivor, "b");
    expect(await world.read(told)).toBe("ab");
    await world.run(6000);
    expect(countsOf(told)).toBe("3+2");
  },
);

test("of two groups that meet, the younger joins the older, and keeps its log aside", async () => {
  const world = new World();
  const older = await world.joined(3);
  await world.write(older[0], "old");
  const { discover } = world;
  const apart = older.map(({ address }) => address);
  world.split(apart);
  world.discover = (asker) =>
    discover(asker).filter((one) => apart.includes(one) === apart.includes(asker));
  const younger = await world.joined(3);
  world.discover = discover;
  await world.write(younger[0], "young");
  world.split([]);
  await world.until(() =>
    younger.every(({ events }) => events.filter(({ kind }) => kind === "joined").length === 2),
  );
  for (const one of younger) {
    expect(kindsOf(one)).toEqual(["founded", "joined", "met", "yielded", "joined"]);
    expect(await world.read(one)).toBe("old");
    expect((await one.disk.list()).some((name) => name.endsWith(".wal.abandoned"))).toBe(true);
  }
  expect(older.flatMap(kindsOf)).toContain("met");
  expect(older.flatMap(kindsOf)).not.toContain("yielded");
});

longTest("the table of members stays small, and no id is given twice", async () => {
  const world = new World();
  const all = await world.joined(3);
  for (let deploy = 0; deploy < 40; deploy++) {
    all.push(...(await world.joined(1)));
    await world.leave(all.splice(0, 1));
  }
  await world.run(1000);
  const { members, removed } = replicaOf(all[0]).members.list();
  expect([members.map(({ id }) => id), removed.length]).toEqual([[41, 42, 43], 32]);
});

test("the log trusts no sync of the directory after one of its instance has failed", async () => {
  const world = new World();
  const [, , last] = await world.joined(3);
  assert(last !== undefined, "there are three instances");
  const disk = world.kill(last.pid).main;
  // This file appears while the log is being opened, so the instance drops it once it has joined.
  const old = "0000000000000001.wal.removed";
  const calls: string[] = [];
  disk.intercept = ({ kind, name }) => {
    if (name.endsWith(".wal") && calls.length === 0) disk.writeFile(old, Uint8Array.of(1));
    if (name === old || (kind === "sync-directory" && calls.length > 0)) calls.push(kind);
    return kind === "sync-directory" && calls.length === 2 ? "fail" : undefined;
  };
  world.add(1, { disk });
  await world.run(10_000);
  expect(calls).toEqual(["remove", "sync-directory"]);
});
