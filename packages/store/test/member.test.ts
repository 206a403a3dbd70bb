import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { encodePlainCommand } from "../src/format/plain.ts";
import { anonymous } from "../src/model/admin.ts";
import { prefixRange } from "../src/model/keys.ts";
import type { Operation } from "../src/model/operations.ts";
import type { RawWatch, WatchBatch } from "../src/model/raw-store.ts";
import { Members } from "./members.ts";

const put = (key: string, lease = ""): Operation => ({ kind: "put", key, value: "v", lease });
const lease = "00000000000000aa";
const tuning = { sliceEffort: 10, watchQueueCountMax: 2, pageCountMax: 3 };
const keys = Array.from({ length: 10 }, (_, number) => `k${number}`);
const oldPut = encodePlainCommand({ kind: "put", key: Uint8Array.of(97), value: Uint8Array.of(1) });
const formats = (group: Members): number[] => group.all.map(({ store }) => store.machine.format);

async function batchesUntil(watch: RawWatch, revision: number): Promise<WatchBatch[]> {
  const batches: WatchBatch[] = [];
  while (watch.revision < revision) {
    const batch = await watch.next();
    if (batch === undefined) break;
    batches.push(batch);
  }
  return batches;
}

const keysIn = (batches: WatchBatch[]): string[][] =>
  batches.map(({ changes }) => changes.map(({ entry }) => entry.key));

test("writes that are made together share an entry, but neither a revision nor a failure", async () => {
  const group = await Members.ready();
  const [{ store }] = group.followers;
  const writes = [store.write(put("a")), store.write(put("b", lease)), store.write(put("c"))];
  const outcomes = await group.done(Promise.allSettled(writes));
  const index = group.leader.replica.status().commitIndex;
  expect(outcomes).toMatchObject([
    { value: { revision: 2, index } },
    { reason: { code: "lease_not_found", outcome: "not-applied" } },
    { value: { revision: 3, index } },
  ]);
});

test.for([
  [3, "small", 1, [0, 0, 0, 0]],
  [3, "large", 300_000, [0, 0, 1, 2]],
  [2, "small", 1, [0, 1, 2, 3]],
] as const)(
  "in format %i, writes of clients with %s results share an entry as far as it is safe",
  async ([formatMax, , length, places]) => {
    const group = await Members.ready({ formatMax });
    const [{ store }] = group.followers;
    const value = "v".repeat(length);
    const { revision } = await group.done(store.write({ kind: "put", key: "big", value }));
    const writes = places.map((_, place) => {
      const success = [put(`k${place}`), { kind: "range", key: "big" }] as const;
      return store
        .as(anonymous)
        .write({ kind: "transaction", comparisons: [], success, failure: [] });
    });
    const written = await group.done(Promise.all(writes));
    expect(written.map(({ index }) => index - (written[0]?.index ?? 0))).toEqual(places);
    expect(written.map((each) => each.revision - revision)).toEqual([1, 2, 3, 4]);
    const found = written.map(({ result }) =>
      result.kind === "transaction" && result.results[1]?.kind === "range"
        ? result.results[1].entries[0]?.value.length
        : undefined,
    );
    expect(found).toEqual(places.map(() => length));
    const { entries } = await group.done(store.range({ key: "k", end: "l" }));
    expect(entries.map((entry) => entry.modRevision - revision)).toEqual([1, 2, 3, 4]);
  },
);

longTest("more writes than a session holds wait for their turn", async () => {
  const group = await Members.ready();
  const { store } = group.leader;
  const alone: Operation = { kind: "put", key: "a", value: "", previous: true };
  const written = await group.done(
    Promise.all(Array.from({ length: 1500 }, () => store.write(alone))),
  );
  expect(written.map(({ revision }) => revision)).toEqual(written.map((_, place) => place + 2));
});

test.each([undefined, { kind: "once", key: "k" } as const])(
  "a write outlasts the loss of its leader, with the idempotency %j",
  async (idempotency) => {
    const group = await Members.ready();
    const [{ store }] = group.followers;
    await group.done(store.write(put("a")));
    const { leader } = group;
    const { machine } = leader.store;
    vi.spyOn(machine, "apply").mockImplementationOnce((entries) => {
      group.hub.isolate(leader.id);
      return machine.applyNow(entries);
    });
    const writing = store.write(put("a"), { idempotency, timeoutMs: 20_000 });
    expect(await group.done(writing)).toMatchObject({ revision: 3 });
  },
);

test("a scan stays at its revision while the keys are deleted and the history goes", async () => {
  const group = await Members.ready({ tuning, history: { countMax: 0 } });
  const { store } = group.leader;
  await group.done(Promise.all(keys.map((key) => store.write(put(key)))));
  const found: string[] = [];
  const list = async (): Promise<void> => {
    for await (const page of store.scan({ ...prefixRange("k"), descending: true })) {
      found.push(...page.entries.map(({ key }) => key));
      await store.write({ kind: "delete", ...prefixRange("") });
      await store.write(put("k00"));
    }
  };
  await group.done(list());
  expect(found).toEqual(keys.toReversed());
});

test("a watch on a follower need not wait for a heartbeat", async () => {
  const group = await Members.ready();
  const watch = await group.done(group.followers[1].store.watch({ key: "a" }));
  const before = group.clock.now();
  const { revision } = await group.done(group.leader.store.write(put("a")));
  expect(keysIn(await group.done(batchesUntil(watch, revision))).flat()).toEqual(["a"]);
  expect(group.clock.now()).toBe(before);
});

test("a slow reader gets every change once, and each revision in one piece", async () => {
  const group = await Members.ready({ tuning });
  const { store } = group.leader;
  const watch = await group.done(store.watch(prefixRange("k")));
  await group.done(Promise.all(keys.map((key) => store.write(put(key)))));
  const { revision } = await group.done(store.write({ kind: "delete", ...prefixRange("") }));
  const batches = await group.done(batchesUntil(watch, revision));
  expect(keysIn(batches)).toEqual([...[0, 2, 4, 6, 8].map((at) => keys.slice(at, at + 2)), keys]);
  expect(batches.map(({ isCurrent }) => isCurrent)).toEqual([
    false,
    false,
    false,
    false,
    false,
    true,
  ]);
});

test("compaction ends a watch that is behind, but none whose keys have not changed", async () => {
  const group = await Members.ready({ tuning, history: { countMax: 1 } });
  const { store } = group.leader;
  const slow = await group.done(store.watch(prefixRange("k")));
  const quiet = await group.done(store.watch({ key: "z" }));
  await group.done(Promise.all([...keys, "z", "a"].map((key) => store.write(put(key)))));
  expect(keysIn(await group.done(batchesUntil(quiet, 13)))).toEqual([["z"]]);
  expect(keysIn(await group.done(batchesUntil(slow, 3)))).toEqual([["k0", "k1"]]);
  await expect(group.done(slow.next())).rejects.toMatchObject({ compactedRevision: 13 });
  expect(store.status().watchCount).toBe(1);
});

test("a watch misses nothing when its member catches up by a snapshot", async () => {
  const group = await Members.ready({ tuning });
  const { leader } = group;
  const [behind] = group.followers;
  const events: string[] = [];
  behind.replica.subscribe(({ kind }) => events.push(kind));
  const reading = batchesUntil(await group.done(behind.store.watch(prefixRange("k"))), 11);
  group.hub.isolate(behind.id);
  await group.run(5000);
  for (const key of keys) await group.done(leader.store.write(put(key)));
  await group.done(leader.replica.snapshot());
  await group.run(1000);
  group.hub.rejoin(behind.id);
  expect(keysIn(await group.done(reading)).flat()).toEqual(keys);
  expect(events).toContain("snapshot-restored");
  expect(behind.store.machine.digest()).toEqual(leader.store.machine.digest());
});

longTest(
  "a lease is renewed again without an entry, and a leader that missed this ends it on time",
  async () => {
    const group = await Members.ready();
    const { leader } = group;
    const [told, untold] = group.followers;
    await group.done(told.store.grant(lease, 20_000));
    await group.done(told.store.write(put("a", lease)));
    await group.done(told.store.renew(lease));
    await group.run(5000);
    const index = leader.replica.status().commitIndex;
    group.hub.isolate(untold.id);
    const renewedAt = group.clock.now();
    expect(await group.done(told.store.renew(lease))).toBe(20_000);
    expect(leader.replica.status().commitIndex).toBe(index);
    group.hub.rejoin(untold.id);
    await group.run(10_000);
    await group.done(leader.replica.transferLeadership(untold.id));
    await group.done(leader.store.close());
    await group.until(() => told.store.machine.keyCount === 0);
    expect(group.clock.now() - renewedAt).toBeGreaterThanOrEqual(20_000);
    expect(group.clock.now() - renewedAt).toBeLessThan(20_300);
    expect(await group.done(told.store.renew(lease))).toBe(0);
  },
);

test("a leader that is cut off neither renews a lease nor ends it", async () => {
  const group = await Members.ready();
  const { leader } = group;
  const [other] = group.followers;
  await group.done(other.store.grant(lease, 5000));
  await group.run(100);
  group.hub.isolate(leader.id);
  const renewal = leader.store.renew(lease, { timeoutMs: 200 });
  await expect(group.done(renewal)).rejects.toMatchObject({ code: "unavailable" });
  for (let round = 0; round < 10; round++) {
    expect(await group.done(other.store.renew(lease))).toBe(5000);
    if (round === 6) group.hub.rejoin(leader.id);
    await group.run(1000);
  }
  expect(await group.done(leader.store.lease(lease))).toEqual({
    ttlMs: 5000,
    leftMs: 4000,
    keys: [],
  });
});

test("a new group works with a bare majority", async () => {
  expect(formats(await Members.ready({}, [1, 2]))).toEqual([4, 4]);
});

test("a group with keys uses a new format only when its last member agrees", async () => {
  const group = await Members.ready({ formatMax: 1 });
  const { index } = await group.done(group.leader.replica.propose(oldPut));
  const { store } = await group.start(1);
  await group.start(2);
  await expect(group.done(store.write(put("b")))).rejects.toThrow(/^unsupported_version.*node 3/);
  group.hub.isolate(3);
  await group.run(10_000);
  expect(store.status().format).toEqual({ used: 1, newest: 4, waitsFor: [{ id: 3, newest: 0 }] });
  group.hub.rejoin(3);
  await group.start(3);
  const page = await group.done(store.range({ key: "a" }));
  expect(page.entries).toMatchObject([{ value: "\x01", modRevision: index }]);
  expect(page.revision).toBeGreaterThan(index);
});

test("closing ends calls and watches, and leaves no timer", async () => {
  const group = await Members.ready();
  const { store } = group.leader;
  await group.done(store.grant(lease, 60_000));
  const watch = await group.done(store.watch({ key: "a" }));
  await watch.next();
  const calls = Promise.allSettled([
    watch.next(),
    store.renew(lease),
    store.range({ key: "a" }, { consistency: "local", atLeast: 9 }),
    store.write(put("a")),
  ]);
  await group.done(Promise.all(group.all.map((member) => member.replica.close())));
  const closed = { reason: { code: "closed" } };
  expect(await group.done(calls)).toMatchObject([closed, closed, closed, closed]);
  expect(group.clock.timerCount).toBe(0);
});

test("a read that is aborted while it walks through its keys ends there", async () => {
  const group = await Members.ready({ tuning });
  const { store } = group.leader;
  const many = Array.from({ length: 200 }, (_, number) => store.write(put(`k${number}`)));
  await group.done(Promise.all(many));
  const controller = new AbortController();
  const options = { consistency: "local", signal: controller.signal } as const;
  const range = prefixRange("k");
  const reads = [
    store.range(range, options),
    store.read({ kind: "range", ...range }, options),
    store.scan(range, options)[Symbol.asyncIterator]().next(),
  ];
  controller.abort();
  const aborted = { reason: { code: "aborted", outcome: "not-applied" } };
  expect(await group.done(Promise.allSettled(reads))).toMatchObject([aborted, aborted, aborted]);
});
