import { RaftError } from "@quorate/core";
import { exactlyOnce, type NewStateMachine } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Cluster, found, Words, words } from "./cluster.ts";
import { damageSnapshot } from "./damage.ts";

/** A function that makes state machines, and notes when each is made and disposed of. */
function noting(notes: string[]): NewStateMachine<undefined, string[]> {
  return async (_, { dir, isNew }) => {
    notes.push(`make ${dir}${isNew ? " new" : ""}`);
    const dispose = (): void => void notes.push(`dispose ${dir}`);
    return exactlyOnce(Object.assign(new Words(), { [Symbol.dispose]: dispose }));
  };
}

test("a host disposes of a state machine once, when it closes and when the group is removed", async () => {
  const notes: string[] = [];
  const cluster = await Cluster.start(1, { groups: () => ({ stateMachine: noting(notes) }) });
  await cluster.done(cluster.node(1).replica("a", { create: true }));
  await cluster.done(cluster.node(1)[Symbol.asyncDispose]());
  const host = await cluster.start(1);
  await cluster.done((await cluster.done(host.replica("a"))).propose("one"));
  await cluster.done(host.remove("a"));
  await cluster.stop(1);
  expect(notes).toEqual([
    "make group-1-1 new",
    "dispose group-1-1",
    "make group-1-1",
    "dispose group-1-1",
  ]);
});

test("a state machine that the program gave as an object stays the program's", async () => {
  const cluster = await Cluster.start(1);
  let isDisposed = false;
  const stateMachine = Object.assign(new Words(), {
    [Symbol.dispose]: () => void (isDisposed = true),
  });
  await cluster.done(cluster.node(1).replica("a", { stateMachine, create: true }));
  await cluster.stop(1);
  expect(isDisposed).toBe(false);
});

test.for([
  ["hangs", () => new Promise<void>(() => {}), "waited 10000 ms"],
  ["throws", () => Promise.reject(new Error("a bug")), "a bug"],
] as const)(
  "a disposal that %s causes a warning, and holds up no removal",
  async ([, dispose, told]) => {
    const stateMachine = () => Object.assign(new Words(), { [Symbol.asyncDispose]: dispose });
    const cluster = await Cluster.start(1);
    await cluster.done(cluster.node(1).replica("a", { stateMachine, create: true }));
    await cluster.done(cluster.node(1).remove("a"));
    await cluster.run(2000);
    expect(cluster.directoriesOf(1)).toEqual([]);
    expect(cluster.errors).toContainEqual(expect.stringContaining(told));
  },
);

test("a state machine that comes only after its host has closed is disposed of", async () => {
  const { promise, resolve } = Promise.withResolvers<Words>();
  const cluster = await Cluster.start(1, { groups: () => ({ stateMachine: () => promise }) });
  cluster
    .node(1)
    .replica("a", { create: true })
    .catch(() => {});
  await cluster.run(1500);
  await cluster.stop(1);
  let disposalCount = 0;
  resolve(Object.assign(new Words(), { [Symbol.dispose]: () => void disposalCount++ }));
  await cluster.settle();
  expect(disposalCount).toBe(1);
});

test("without a stateMachine, a call needs the option groups to know the name", async () => {
  const cluster = await Cluster.start(2);
  await expect(cluster.node(1).replica("a")).rejects.toThrow("needs a stateMachine, unless");
  await cluster.stop(1);
  const host = await cluster.start(1, { groups: (name) => (name === "a" ? words : undefined) });
  await expect(host.replica("b")).rejects.toMatchObject({ code: "group_not_found" });
  await expect(host.replica("b", { create: true })).rejects.toMatchObject({
    code: "invalid_options",
  });
  expect((await cluster.done(host.shards("a", { count: 2, copies: 1 }))).all).toHaveLength(2);
});

test("onCopy tells of the copies that there are, of later ones, and of their ends", async () => {
  const cluster = await Cluster.start(3, { groups: () => words });
  const host = cluster.node(1);
  await cluster.done(host.replica("early", { create: true }));
  const notes: string[] = [];
  const stop = host.onCopy(async ({ name, shard, replica }) => {
    notes.push(`start ${name}/${shard} ${replica.status().hosted}`);
    return () => notes.push(`end ${name}/${shard}`);
  });
  const taken = async (): Promise<string[]> =>
    cluster.run(3000).then(() => notes.splice(0).toSorted());
  await cluster.done(cluster.node(2).shards("late", { count: 2 }));
  expect(await taken()).toEqual(["start early/0 copy", "start late/0 copy", "start late/1 copy"]);
  await cluster.done(host.remove("late"));
  expect(await taken()).toEqual(["end late/0", "end late/1"]);
  await cluster.add(4);
  await cluster.done(host.members.drain(1));
  expect(await taken()).toEqual(["end early/0"]);
  await cluster.done(host.members.add({ id: 1, address: "" }));
  await cluster.done(host.members.drain(4));
  expect(await taken()).toEqual(["start early/0 copy"]);
  stop();
  await cluster.done(host.replica("unheard", { create: true }));
  expect(await taken()).toEqual(["end early/0"]);
});

test("what a listener of onCopy throws is a warning, and a closing host ends its copies", async () => {
  const cluster = await Cluster.start(1, { groups: () => words });
  let endCount = 0;
  cluster.node(1).onCopy(() => Promise.reject(new Error("a bug")));
  cluster.node(1).onCopy(() => () => endCount++);
  await cluster.done(cluster.node(1).replica("a", { create: true }));
  await cluster.stop(1);
  expect([cluster.errors, endCount]).toEqual([["1 a bug"], 1]);
});

async function withDamagedCopy(): Promise<Cluster> {
  const cluster = await Cluster.start(3, { groups: () => words });
  await cluster.onAll((host) => host.replica("orders", words));
  await damageSnapshot(cluster, 3, "orders");
  return cluster;
}

test("a damaged copy is replaced under a new id, and its directory stays until then", async () => {
  const cluster = await withDamagedCopy();
  const host = await cluster.start(3);
  await cluster.until(() => cluster.directoriesOf(3).length === 2);
  await cluster.until(() => !cluster.directoriesOf(3).includes("group-1-3"));
  const replica = await cluster.done(host.replica("orders"));
  expect(replica.members.list().confState.voters).toEqual([1, 2, 10_003]);
  expect((await cluster.done(replica.read(undefined, { consistency: "local" }))).answer).toEqual([
    "precious",
  ]);
  await cluster.run(3000);
  expect(host.explain()).toEqual([]);
  expect(cluster.errors).toEqual([expect.stringContaining("Host 3 gets the data from them")]);
});

test("a damaged copy stays while its group has no majority without it", async () => {
  const cluster = await withDamagedCopy();
  cluster.kill(2);
  const host = await cluster.start(3);
  await cluster.run(20_000);
  expect(found(host.status().groups[0]).state).toBe("failed");
  expect(cluster.directoriesOf(3)).toEqual(["group-1-3"]);
  await cluster.start(2);
  await cluster.until(() => cluster.directoriesOf(3).join() === "group-1-10003");
});

test("a copy whose function has thrown is not replaced, whatever the code of the error", async () => {
  const cluster = await Cluster.start(3, { groups: () => words });
  await cluster.onAll((host) => host.replica("orders", words));
  await cluster.stop(3);
  const stateMachine = () => Promise.reject(new RaftError("corrupt", "the program's own"));
  await cluster.start(3, { groups: () => ({ stateMachine }) });
  await cluster.run(20_000);
  expect(cluster.directoriesOf(3)).toEqual(["group-1-3"]);
  expect(cluster.errors).toContainEqual(expect.stringContaining("the program's own"));
});
