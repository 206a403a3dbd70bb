import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { openSession, proposeOnce, whileLeader } from "@quorate/node";
import { exactlyOnce, type Replica } from "@quorate/runtime";
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { testGroup } from "../../src/test-group/test-group.ts";
import { fileCounter } from "../typed/file-counter.ts";
import { nextStock, stock } from "../typed/stock.ts";

function leaderOf({ replicas }: { replicas: readonly Replica<never, unknown>[] }): number {
  return replicas.findIndex((replica) => replica.status().role === "leader");
}

test("typed state goes on through the crash of its leader, which comes back with its data", async () => {
  await using group = await testGroup({ stateMachine: stock, onError() {} });
  const leader = leaderOf(group);
  const [own, other] = [
    stock.on(at(group.replicas, leader)),
    stock.on(at(group.replicas, (leader + 1) % 3)),
  ];
  await own.take("apple", 1);
  await group.crash(leader);
  await expect(own.left("apple")).rejects.toMatchObject({ code: "closed" });
  expect(await other.take("apple", 1)).toBe(998);
  await group.restart(leader);
  expect(await own.take("apple", 1)).toBe(997);
});

test("a write at a leader that is cut off has an unknown outcome, although it is rehearsed", async () => {
  await using group = await testGroup({ stateMachine: stock, onError() {} });
  const leader = leaderOf(group);
  const shop = stock.on(at(group.replicas, leader));
  await shop.take("apple", 1);
  await group.cutOff(leader);
  const startMs = group.now;
  await expect(shop.take("apple", 1)).rejects.toMatchObject({ outcome: "unknown" });
  expect(group.now - startMs).toBeGreaterThan(4000);
  const refused = shop.take("apple", 1);
  await expect(refused).rejects.toMatchObject({ code: "unavailable", outcome: "not-applied" });
  await expect(refused).rejects.not.toThrow(/\bread\b/);
});

test("a command can wait until a rolling deploy has reached every member", async () => {
  await using group = await testGroup({ stateMachine: stock, onError() {} });
  const [replica] = group.replicas;
  await group.restart(0, { stateMachine: nextStock });
  await expect(nextStock.on(replica).added()).rejects.toMatchObject({
    code: "unsupported_version",
  });
  const brief = nextStock.on(replica, { waitsForDeploy: true, timeoutMs: 20_000 });
  const startMs = group.now;
  await expect(brief.added()).rejects.toThrow("nodes 2 and 3 lack the command added");
  expect(group.now - startMs).toBeGreaterThan(19_000);
  const waiting = nextStock.on(replica, { waitsForDeploy: true }).added();
  for (const instance of [1, 2]) await group.restart(instance, { stateMachine: nextStock });
  expect(await waiting).toBe("new");
});

test("sessions, keys and whileLeader of a state machine over bytes use the group's clock", async () => {
  const stateMachine = () => {
    let count = 0;
    const apply = (entries: readonly unknown[]) => entries.map(() => Uint8Array.of(++count));
    return exactlyOnce({ apply, query: () => count });
  };
  await using group = await testGroup({ stateMachine, onError() {} });
  const terms: number[] = [];
  for (const replica of group.replicas) whileLeader(replica, ({ term }) => terms.push(term));
  const leader = leaderOf(group);
  const follower = at(group.replicas, (leader + 1) % 3);
  const session = await openSession(follower);
  await group.crash(leader);
  await session.propose("");
  for (const _ of [1, 2]) await proposeOnce(follower, "key", "");
  expect((await follower.read(undefined)).answer).toBe(2);
  await group.advance("1s");
  expect(new Set(terms).size).toBe(2);
});

test("a state machine has a folder that outlasts a crash, and the clock waits for its files", async () => {
  const dirs = new Set<string>();
  const stateMachine: typeof fileCounter = async (shard, copy) => {
    dirs.add(copy.dir);
    const machine = await fileCounter(shard, copy);
    return "query" in machine
      ? { ...machine, query: (query) => delay(20).then(() => machine.query(query)) }
      : machine;
  };
  const group = await testGroup({ stateMachine, onError() {} });
  await group.replicas[0].propose("");
  await group.replicas[0].read(undefined);
  await group.replicas[0].snapshot();
  await group.crash(0);
  await group.restart(0);
  await group.advance("5s");
  const startMs = group.now;
  expect((await group.replicas[0].read(undefined)).answer).toBe(1);
  expect(group.now).toBe(startMs);
  await group.close();
  expect([...dirs].map((dir) => existsSync(dir))).toEqual([false, false, false]);
});

test("one state machine for all instances is refused, and the error of a function rejects the start", async () => {
  const single = { apply: () => [], query() {} };
  await expect(testGroup({ stateMachine: single as never })).rejects.toThrow(
    "needs a state machine of its own",
  );
  await expect(
    testGroup({ stateMachine: () => Promise.reject(new Error("a bug")) }),
  ).rejects.toThrow("a bug");
});
