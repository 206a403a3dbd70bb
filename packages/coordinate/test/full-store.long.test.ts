// What a store accepts and refuses once its users' keys have filled its memory.
import type { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { Members } from "../../store/test/members.ts";
import { storeOfMember } from "./member-store.ts";

const mebi = 1024 * 1024;
const large = "x".repeat(10_000);
const window = { limit: 2, windowMs: 600_000 };
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** A full group, seen from a follower. The keys from `10000/0` on have the value `large`. */
async function full(dataBytes = mebi, memoryBytesMax = dataBytes) {
  const members = new Members();
  const start = async (bytes: number) => {
    members.sizes = { ...members.sizes, memoryBytesMax: bytes };
    for (const id of [1, 2, 3]) await members.start(id);
    await members.run(4000);
    return storeOfMember(members, members.followers[0]);
  };
  const outcomes = async (...calls: Promise<unknown>[]): Promise<string> =>
    (await members.done(Promise.allSettled(calls)))
      .map((one) => (one.status === "fulfilled" ? "done" : (one.reason as RaftError).code))
      .join(" ");
  const roomy = await start(64 * mebi);
  await outcomes(roomy.put("counter", 9), roomy.put("session", 1, { ttlMs: 600_000 }));
  await outcomes(...upTo(10).map((number) => roomy.put(`10000/${number}`, large)));
  const half = "x".repeat(dataBytes / 2 - 5 * large.length);
  await outcomes(roomy.put("ballast/1", half), roomy.put("ballast/2", half));
  const store = await start(memoryBytesMax);
  const bytes = (): number => members.leader.store.machine.memoryBytes();
  return { members, store, outcomes, bytes };
}

const move = (from: string, to: string, value = large) => [{ delete: from }, { put: to, value }];

type Branch = NonNullable<Parameters<ReturnType<typeof storeOfMember>["transaction"]>[0]["else"]>;
// oxlint-disable-next-line unicorn/no-thenable -- the branch of a transaction is called then
const either = (first: Branch, second: Branch = []) => ({ then: first, else: second });

test("a full store takes the writes that add nothing, even among others that it refuses", async () => {
  const { store, outcomes } = await full();
  const refused = [
    () => store.put("10000/0", `${large}x`),
    () => store.put("10000/0", large, { ttlMs: 1000 }),
    () => store.expire("10000/0", 1000),
    () => store.increment("new"),
    () => store.transaction(either(move("absent", "other"))),
    () => store.transaction(either(move("10000/0", "a"), [{ put: "b", value: 1 }])),
  ];
  for (const call of refused) expect(await outcomes(call()), String(call)).toBe("busy");
  const accepted = [
    () => store.put("10000/0", large),
    () => store.put("session", 2, { ttlMs: 600_000 }),
    () => store.expire("session", 600_000),
    () => store.expire("absent", 600_000),
    () => store.increment("counter"),
    () => Promise.all(upTo(3).map(() => store.update("10000/0", () => large))),
    () => store.transaction(either(move("10000/1", "moved/1"))),
    () => store.transaction(either(move("10000/2", "moved/2"), move("10000/2", "other/2"))),
    () =>
      store.transaction(
        either([{ delete: { prefix: "moved/1" } }, { put: "again/1", value: large }]),
      ),
    // This is how a limiter's adapter finds out that the group is back.
    () => store.raw.increment({ key: "absent", by: 0, max: -1 }),
    () => store.put("10000/3", "small"),
  ];
  for (const call of accepted) {
    expect(await outcomes(store.put("new", large), call()), String(call)).toBe("busy done");
  }
});

test("writes that count on the same memory cannot make a full store grow for ever", async () => {
  const { store, outcomes, bytes } = await full();
  let from = "10000/0";
  for (const round of upTo(16)) {
    const keys = upTo(9).map((number) => `to/${10 + round}/${number}`);
    await outcomes(...keys.map((key) => store.transaction(either(move(from, key)))));
    [from = ""] = keys;
  }
  expect(bytes()).toBeLessThan(1.75 * mebi);
});

test("a store that restarts far above its limit can still shrink and limit rates", async () => {
  const { store, outcomes } = await full(2 * mebi, mebi);
  const moves = upTo(5).map((n) => store.transaction(either(move(`10000/${n}`, `moved/${n}`))));
  expect(await outcomes(...moves)).toBe("done done done done done");
  expect(await outcomes(store.put("10000/5", 1), store.rateLimit("ann", window))).toBe("done done");
});

test("rate limits go on in a full store, within a reserve that locks do not share", async () => {
  const { members, store, outcomes, bytes } = await full(2 * mebi);
  const hits = await members.done(Promise.all(upTo(3).map(() => store.rateLimit("ann", window))));
  expect(hits.map(({ allowed }) => allowed)).toEqual([true, true, false]);
  const visits = upTo(1700).map((number) => store.rateLimit(`visitor/${number}`, window));
  expect(await outcomes(...visits)).not.toContain("busy");
  expect(await outcomes(store.rateLimit("bob", window), store.lock("a"))).toBe("done done");
  await members.run(1000);
  expect(bytes()).toBeLessThan(2.27 * mebi);
  expect(await outcomes(store.put("new", 1))).toBe("busy");
});
