// @module-tag long
import { proposeWithKey, type ReplicaEvent } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { ownFormats, replicatedWith } from "../../typed/test/next-format.ts";
import { Cluster, words } from "./cluster.ts";

const existing = { stateMachine: words.stateMachine };
const notFound = { code: "group_not_found", outcome: "not-applied" };

test("without create: true, a missing or removed group is not created", async () => {
  const cluster = await Cluster.start(1);
  const host = cluster.node(1);
  await expect(cluster.done(host.replica("a", existing))).rejects.toMatchObject(notFound);
  const shards = host.shards("a", { ...existing, count: 2, create: false });
  await expect(cluster.done(shards)).rejects.toMatchObject(notFound);
  await cluster.done(host.replica("a", words));
  await cluster.done(host.replica("a", existing));
  const late = host.replica("a", existing).catch((error: unknown) => error);
  await cluster.done(Promise.all([host.remove("a"), late]));
  await expect(cluster.done(host.replica("a", existing))).rejects.toMatchObject(notFound);
  expect(host.status().groups).toEqual([]);
  await expect(host.replica("a", { ...words, create: "no" as never })).rejects.toThrow("create");
  expect((await cluster.done(host.shards("a", { ...existing, count: 2 }))).all).toHaveLength(2);
});

longTest("a host that is cut off opens the groups that it knows, and denies no other", async () => {
  const cluster = await Cluster.start(3, { groups: () => words });
  await cluster.onAll((host) => host.replica("known", words));
  cluster.hub.isolate(3);
  await cluster.done(cluster.node(1).replica("new", words));
  const host = cluster.node(3);
  await cluster.done(host.replica("known", existing));
  const hasty = host.replica("new", { ...existing, timeoutMs: 5000 });
  await expect(cluster.done(hasty)).rejects.toMatchObject({ code: "unavailable" });
  const patient = host.replica("new", existing);
  cluster.hub.rejoin(3);
  await cluster.done((await cluster.done(patient)).propose("found"));
});

function counterOf({ clock }: Cluster) {
  const platform = {
    clock,
    isDevelopment: true,
    findImpurity: () => undefined,
    warn() {},
    notify() {},
  };
  return replicatedWith(ownFormats, platform, {
    initial: () => ({ count: 0 }),
    commands: { add: (state) => ++state.count },
  });
}

test("closing one result of replica ends its calls and listeners, and those of no other", async () => {
  const cluster = await Cluster.start(1);
  const counter = counterOf(cluster);
  const open = () =>
    cluster.done(cluster.node(1).replica("a", { stateMachine: counter, create: true }));
  const [closed, kept] = [await open(), await open()];
  const calls = counter.on(closed);
  await cluster.done(calls.add());
  const heard: string[] = [];
  const events: [string, ReplicaEvent["kind"]][] = [];
  for (const [name, replica] of Object.entries({ closed, kept })) {
    await cluster.done(counter.onApplied(replica, () => heard.push(name)));
    replica.subscribe(({ kind }) => events.push([name, kind]));
  }
  heard.length = 0;
  await closed.close();
  await expect(cluster.done(calls.add())).rejects.toMatchObject({ code: "closed" });
  await expect(closed.propose("a")).rejects.toMatchObject({ code: "closed" });
  expect(await cluster.done(counter.on(kept).add())).toBe(2);
  await cluster.run(100);
  expect(heard).toEqual(["kept"]);
  expect(events).toContainEqual(["closed", "role-changed"]);
  expect(events).not.toContainEqual(["kept", "role-changed"]);
  expect([closed.status().state, kept.status().state]).toEqual(["closed", "running"]);
});

test("a program that opens its group for each request writes one entry for each", async () => {
  const cluster = await Cluster.start(1);
  const counter = counterOf(cluster);
  const open = () => cluster.node(1).replica("a", { stateMachine: counter, create: true });
  const request = async (key: string): Promise<number> => {
    await counter.on(await open()).add();
    await counter.on(await open(), { idempotencyKey: key }).add();
    const { command } = counter.calls.add();
    const replica = await open();
    return (await proposeWithKey({ replica, clock: cluster.clock }, `raw ${key}`, command)).index;
  };
  const first = await cluster.done(request("first"));
  expect(await cluster.done(request("second"))).toBe(first + 3);
});
