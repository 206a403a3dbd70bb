// What the calls that replace Redis cost in entries and memory, and what protects locks and jobs from the
// rest.
import { RaftError } from "@quorate/core";
import type { RawStore, StoreMember } from "@quorate/store";
import { describe, expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Members } from "../../store/test/members.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOfMember } from "./member-store.ts";

const ttlMs = 60_000;
const limit = { limit: 100, windowMs: ttlMs };
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

type Call = (store: Store, number: number) => Promise<unknown>;

const calls: readonly (readonly [name: string, entryCount: number, Call])[] = [
  ["a put with ttlMs", 1, (store, number) => store.put(`k/${number}`, 1, { ttlMs })],
  ["a conditional one", 1, (store, n) => store.put(`k/${n}`, 1, { ttlMs, ifAbsent: true })],
  ["an increment with ttlMs", 1, (store, number) => store.increment(`k/${number}`, 1, { ttlMs })],
  ["a rate limit for a new visitor", 1, (store, number) => store.rateLimit(`k/${number}`, limit)],
  ["one for a known visitor", 1, (store) => store.rateLimit("k/-1", limit)],
  ["a lock with its release", 2, (store, number) => store.withLock(`k/${number}`, () => {})],
];

/** A store whose session, lease and knowledge of the time exist already. */
async function warm(where: "follower" | "leader" | "only member", call: Call) {
  const members = where === "only member" ? new Members(undefined, [1]) : await Members.ready();
  if (where === "only member") await members.start(1).then(() => members.untilLed());
  const member = where === "follower" ? members.followers[0] : members.leader;
  const store = storeOfMember(members, member);
  for (const number of [-1, -2]) {
    await members.done(call(store, number));
    await members.run(500);
  }
  return { members, member, store, index: () => members.leader.replica.status().commitIndex };
}

describe.for(["follower", "leader", "only member"] as const)("on the %s", (where) => {
  test.for(calls)("%s takes %i entries, and no question", async ([, entryCount, call]) => {
    const { members, member, store, index } = await warm(where, call);
    const before = index();
    let requestCount = 0;
    members.hub.meddle(({ from, frame }) => {
      if (from === member.id && frame.type !== "raft") requestCount += 1;
      return 1;
    });
    for (const number of upTo(20)) await members.done(call(store, number));
    expect(index() - before).toBe(20 * entryCount);
    // Members also ask one another a little by themselves.
    expect(requestCount).toBeLessThan((where === "follower" ? 20 * entryCount : 0) + 10);
    await members.run(600);
    // One entry of the leader dates all that others have begun.
    expect(index() - before).toBeLessThanOrEqual(20 * entryCount + Number(where === "follower"));
  });
});

test.for(calls)("many of %s share entries", async ([, entryCount, call]) => {
  const { members, store, index } = await warm("follower", call);
  const before = index();
  const caller = async (first: number): Promise<void> => {
    for (const round of upTo(4)) await call(store, 4 * first + round);
  };
  await members.done(Promise.all(upTo(20).map(caller)));
  expect(index() - before).toBeLessThanOrEqual(4 * entryCount);
});

test("takes and releases of locks share an entry", async () => {
  const { members, store, index } = await warm("follower", (one) => one.withLock("a", () => {}));
  const held = await members.done(Promise.all(upTo(20).map((number) => store.lock(`${number}`))));
  const before = index();
  const takeAndRelease = held.map(async (lock, number) => {
    if (number % 2 === 0) return lock.release();
    return void (await store.lock(`other/${number}`));
  });
  await members.done(Promise.all(takeAndRelease));
  expect(index() - before).toBeLessThanOrEqual(2);
});

test("an expiring key takes at most 100 bytes more than another, however often it is refreshed", async () => {
  const { members, member, store } = await warm("leader", (one) => one.put("k/0", 1));
  const { machine } = member.store;
  const plainBytes = machine.memoryBytes();
  for (const _ of upTo(3)) {
    await members.done(Promise.all(upTo(100).map(() => store.put("k/0", 1, { ttlMs }))));
    await members.done(store.update("k/0", () => 1, { ttlMs }));
    expect(machine.memoryBytes() - plainBytes).toBeLessThanOrEqual(100);
    expect(member.store.status().leaseCount).toBe(1);
  }
  await members.done(store.put("k/0", 1));
  expect(machine.memoryBytes()).toBe(plainBytes);
});

test("a put with ttlMs that was first made in format 3 can be repeated after the switch", async () => {
  const members = await Members.ready({ formatMax: 3 });
  const options = { ttlMs, idempotencyKey: "once" };
  const first = await members.done(storeOfMember(members, members.leader).put("k", 1, options));
  for (const id of [1, 2, 3]) await members.start(id);
  await members.until(() => members.all.every(({ store }) => store.machine.format === 4));
  const store = storeOfMember(members, members.leader);
  expect(await members.done(store.put("k", 1, options))).toEqual(first);
  await expect(members.done(store.put("k", 2, options))).rejects.toMatchObject({
    code: "idempotency_conflict",
  });
});

test("in format 3, keys expire through leases that are granted for them", async () => {
  const members = await Members.ready({ formatMax: 3 });
  const [one, other] = members.followers.map((member) => storeOfMember(members, member));
  await members.done(
    Promise.all([one?.put("a", 1, { ttlMs: 900 }), other?.update("b", () => 1, { ttlMs: 900 })]),
  );
  expect(members.leader.store.status()).toMatchObject({ keyCount: 2, leaseCount: 2 });
  await members.run(1200);
  expect(members.leader.store.status()).toMatchObject({ keyCount: 0, leaseCount: 0 });
});

test("a put that falls back on a grant remembers that its first attempt may have applied", async () => {
  const members = await Members.ready();
  const store = storeOfMember(members, members.leader);
  vi.spyOn(store.raw, "write")
    .mockRejectedValueOnce(new RaftError("unsupported_version", "", { outcome: "unknown" }))
    .mockRejectedValueOnce(new RaftError("idempotency_conflict", ""));
  const putting = members.done(store.put("k", 1, { ttlMs, idempotencyKey: "once" }));
  await expect(putting).rejects.toMatchObject({ code: "idempotency_conflict", outcome: "unknown" });
});

longTest("after a refusal, a store only probes until its group has switched", async () => {
  const members = await Members.ready({ formatMax: 3 });
  let raw: RawStore = members.leader.store;
  const kinds: string[] = [];
  const write: RawStore["write"] = (operation, options) => {
    kinds.push(
      operation.kind === "put" && operation.ttlMs !== undefined ? "expiring" : operation.kind,
    );
    return raw.write(operation, options);
  };
  const get = (_: unknown, name: "grant" | "write"): unknown =>
    name === "write" ? write : raw[name].bind(raw);
  const store = storeOfMember(members, {
    ...members.leader,
    store: new Proxy<StoreMember>(members.leader.store, { get }),
  });
  const putLater = async (): Promise<string[]> => {
    await members.run(6000);
    await members.done(store.put("k", 1, { ttlMs }));
    return kinds.splice(0);
  };
  expect([await putLater(), await putLater()]).toEqual([
    ["expiring", "put"],
    ["transaction", "put"],
  ]);
  for (const id of [1, 2, 3]) await members.start(id);
  await members.until(() => members.all.every((one) => one.store.machine.format === 4));
  raw = members.leader.store;
  expect([await putLater(), await putLater()]).toEqual([["transaction", "put"], ["expiring"]]);
});

describe("in a small store", () => {
  const memoryBytesMax = 1024 * 1024;

  async function small() {
    const warnings: RaftError[] = [];
    const members = new Members(undefined, [1]);
    members.sizes = { ...members.sizes, memoryBytesMax };
    const member = await members.start(1, { warn: (error) => warnings.push(error) });
    await members.run(1000);
    return { members, member, warnings, store: storeOfMember(members, member) };
  }

  test("windows beyond their budget are dropped, those nearest to their end first", async () => {
    const { members, member, warnings, store } = await small();
    await members.done(store.put("own", 1, { ttlMs: 30_000 }));
    await members.done(store.rateLimit("long", { limit: 1, windowMs: 10 * ttlMs }));
    for (const round of upTo(50)) {
      await members.done(
        Promise.all(upTo(100).map((n) => store.rateLimit(`v/${round}/${n}`, limit))),
      );
      await members.run(30);
    }
    const { count = 0, bytes = 0, droppedCount } = member.store.status().windows ?? {};
    expect(bytes / memoryBytesMax).toBeCloseTo(0.24, 1);
    expect(droppedCount).toBe(5001 - count);
    const keys = ["own", "long", "v/49/99", "v/0/0"];
    const found = await members.done(Promise.all(keys.map((key) => store.get(key))));
    expect(found.map((entry) => entry?.key)).toEqual(["own", "long", "v/49/99", undefined]);
    expect(warnings).toMatchObject([{ code: "quota_exceeded" }]);
  });

  longTest("locks go on when keys have filled it, as far as their reserve reaches", async () => {
    const { members, store } = await small();
    const fill = async (call: Call): Promise<number> => {
      let count = 0;
      const more = (): Promise<boolean> =>
        call(store, count).then(
          () => true,
          () => false,
        );
      while (await members.done(more())) count += 1;
      return count;
    };
    for (const size of [20_000, 500, 1]) {
      await fill((one, n) => one.put(`${size}/${n}`, "x".repeat(size)));
    }
    await expect(members.done(store.lease())).rejects.toMatchObject({ code: "busy" });
    const first = await members.done(store.lock("first"));
    const name = "n".repeat(200);
    const lockCount = await fill((one, number) => one.lock(name + number, { timeoutMs: 300 }));
    expect(lockCount).toBeGreaterThan(200);
    expect(lockCount).toBeLessThan(500);
    // The delete of a lock's key shares its entry with a put that is refused.
    const put = { kind: "put", key: "_quorate/locks/large/", value: "x".repeat(9000) } as const;
    const writes = [store.raw.write({ kind: "delete", key: first.key }), store.raw.write(put)];
    expect(await members.done(Promise.allSettled(writes))).toMatchObject([
      { status: "fulfilled" },
      { reason: { code: "busy" } },
    ]);
    expect(await members.done(store.count("_quorate/locks/first/"))).toBe(0);
  });
});
