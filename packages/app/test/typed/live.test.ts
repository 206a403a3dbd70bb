import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { testGroup } from "../../src/test-group/test-group.ts";
import { next, OutOfStock, runs, stock } from "./stock.ts";

test("a live query gives the present answer, and then each that differs", async () => {
  await using group = await testGroup({ stateMachine: stock });
  const shop = stock.on(group.replicas[0]);
  await shop.take("apple", 1);
  for (const replica of group.replicas) {
    const left = await shop.left("apple");
    await using answers = stock.watch(replica).left("apple");
    expect(await next(answers)).toBe(left);
    const changed = next(answers);
    await shop.note("no change of the answer");
    await shop.take("apple", 2);
    expect(await changed).toBe(left - 2);
  }
});

test("a slow reader gets only the latest answer", async () => {
  await using group = await testGroup({ stateMachine: stock });
  await using answers = stock.watch(group.replicas[1]).left("apple");
  await next(answers);
  for (let count = 0; count < 5; count++) await stock.on(group.replicas[0]).take("apple", 1);
  await group.advance(0);
  expect(await next(answers)).toBe(995);
});

test("equal queries run once for each change, and not at all without one or without a reader", async () => {
  await using group = await testGroup({ stateMachine: stock });
  const [replica] = group.replicas;
  const stop = new AbortController();
  await stock.on(replica).take("apple", 1);
  const all = Array.from({ length: 50 }, () =>
    stock.watch(replica, { signal: stop.signal }).left("apple"),
  );
  await Promise.all(all.map(next));
  await group.advance(0);
  runs.left = 0;
  await stock.on(replica).take("apple", 1);
  expect(new Set(await Promise.all(all.map(next)))).toEqual(new Set([998]));
  await group.advance("10s");
  const ends = Promise.all(all.map(next));
  stop.abort();
  expect(new Set(await ends)).toEqual(new Set(["ended"]));
  await stock.on(replica).take("apple", 1);
  expect(runs.left).toBe(1);
});

test("a live query outlasts a cut and a new leader, and reaches the latest answer", async () => {
  await using group = await testGroup({ stateMachine: stock, onError() {} });
  const leader = group.replicas.findIndex((replica) => replica.status().role === "leader");
  const [own, other] = [at(group.replicas, leader), at(group.replicas, (leader + 1) % 3)];
  await using answers = stock.watch(own).left("apple");
  await next(answers);
  const changed = next(answers);
  await group.cutOff(leader);
  await stock.on(other).take("apple", 7);
  await group.advance("20s");
  await expect(next(stock.watch(own).left("apple"))).rejects.toMatchObject({ code: "unavailable" });
  await group.reconnect(leader);
  await group.advance("5s");
  expect(await changed).toBe(993);
});

test("a loop throws what its query throws, what its schema finds, and that its replica has ended", async () => {
  await using group = await testGroup({ stateMachine: stock });
  const live = stock.watch(group.replicas[0]);
  const [plenty, left] = [live.plenty("apple"), live.left("pear")];
  expect([await next(plenty), await next(left)]).toEqual([true, 0]);
  await stock.on(group.replicas[1]).take("apple", 1);
  await expect(next(plenty)).rejects.toBeInstanceOf(OutOfStock);
  await expect(next(live.left(5 as never))).rejects.toMatchObject({ code: "invalid_argument" });
  await group.restart(0);
  await expect(next(left)).rejects.toMatchObject({ code: "closed" });
  expect(await next(live.left("apple"))).toBe(999);
});
