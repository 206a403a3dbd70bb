// Instances whose discoveries look up different names. Each letter is an address, and each word a name.
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { times } from "../src/rules/limits.ts";
import { MemoryTarget } from "./memory-target.ts";
import { type Process, replicaOf, World } from "./world.ts";

type Answers = Record<string, string>;

/** A world in which discovery gives each address the addresses that `answers` has for it. */
function worldOf(answers: Answers): World {
  const world = new World();
  world.discover = (asker) => (answers[asker] ?? "").split("");
  return world;
}

/** Starts an instance at each of `addresses`, each with a name of its own unless `chosen` has one. */
function start(world: World, addresses: string, chosen: Parameters<World["add"]>[1]): Process[] {
  return addresses
    .split("")
    .flatMap((address) => world.add(1, { address, names: [`name-${address}`], ...chosen }));
}

function groupCountOf(all: readonly Process[]): number {
  return new Set(all.map((one) => replicaOf(one).status().origin?.id)).size;
}

test.each<[string, Answers, number]>([
  ["names that give the same addresses", { a: "abc", b: "cba", c: "bac" }, 5000],
  ["a ring of seeds", { a: "b", b: "c", c: "d", d: "a" }, 5000],
  ["a chain of seeds", { a: "a", b: "a", c: "b" }, times.staleAnswer + 5000],
  ["the names of each other's zone", { a: "cd", b: "cd", c: "ab", d: "ab" }, 5000],
])("instances form one group through %s", async (_, answers, withinMs) => {
  const world = worldOf(answers);
  const all = start(world, Object.keys(answers).join(""), { expect: 3 });
  await world.run(withinMs);
  expect(groupCountOf(all)).toBe(1);
});

test("a seed that has run for a while takes a newcomer at once, and knows it after a restart", async () => {
  const world = worldOf({ a: "a", b: "a", c: "a" });
  const [seed] = start(world, "a", { expect: 1 });
  await world.run(times.staleAnswer);
  await world.write(seed, "kept");
  const [first = expect.unreachable()] = start(world, "b", {});
  await world.run(3000);
  const [moved] = start(world, "c", { names: ["name-b"], disk: world.kill(first.pid).main });
  await world.run(5000);
  expect(await world.read(moved)).toBe("kept");
});

longTest(
  "instances under different names restore their backup, whichever of them does it",
  async () => {
    const world = worldOf({ a: "abc", b: "abc", c: "abc" });
    const backupTarget = new MemoryTarget();
    const first = start(world, "c", { expect: 1, backupTarget });
    await world.run(5000);
    await world.write(first[0], "kept");
    await world.leave(first);
    const next = start(world, "abc", { expect: 3, backupTarget });
    await world.run(20_000);
    expect(await world.read(next[0])).toBe("kept");
  },
);

longTest.each<[string, Answers]>([
  ["one address has passed", { a: "abx", b: "abx", x: "xy", y: "xy" }],
  ["an address has passed in each direction", { a: "abx", b: "abx", x: "bxy", y: "bxy" }],
  ["one of them is told only of the other", { a: "x", b: "x", x: "xy", y: "xy" }],
])("two services stay apart if %s, however long DNS is stale", async (_, stale) => {
  const answers = { a: "ab", b: "ab", x: "xy", y: "xy" };
  const world = worldOf(answers);
  const all = [
    ...start(world, "ab", { names: ["staging"], expect: 2 }),
    ...start(world, "xy", { names: ["production"], expect: 2 }),
  ];
  await world.run(5000);
  Object.assign(answers, stale);
  await world.run(times.staleAnswer + 20_000);
  expect(groupCountOf(all)).toBe(2);
});

longTest(
  "a lone instance does not take the heir of its predecessor's address for a seed",
  async () => {
    const answers = { a: "x", x: "x" };
    const world = worldOf(answers);
    const all = start(world, "ax", { expect: 1 });
    await world.run(times.staleAnswer - 5000);
    answers.a = "a";
    await world.run(20_000);
    expect(groupCountOf(all)).toBe(2);
  },
);

longTest("a newcomer that takes another service for its seed does not merge the two", async () => {
  const answers = { a: "x", b: "b", x: "x" };
  const world = worldOf(answers);
  const all = start(world, "bx", { expect: 1 });
  start(world, "a", { names: ["name-b"] });
  await world.run(times.staleAnswer + 5000);
  answers.a = answers.b = "ab";
  await world.run(30_000);
  expect(groupCountOf(all)).toBe(2);
});

test("a newcomer joins the leader of a seed that has no names, as during an upgrade", async () => {
  const world = worldOf({ a: "a", b: "a", c: "b" });
  const leader = start(world, "a", { expect: 1 });
  await world.run(3000);
  const others = [...start(world, "b", { names: [] }), ...start(world, "c", {})];
  await world.run(8000);
  expect(groupCountOf([...leader, ...others])).toBe(1);
});
