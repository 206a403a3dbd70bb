// @module-tag long
import { assert, at, expected } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { CounterTable } from "../src/counters/table.ts";
import { counterMemoryOf, type StoreMember } from "../src/member/member.ts";
import { counterIn } from "../src/model/counter.ts";
import { noLease, prefixRange } from "../src/model/keys.ts";
import type { Operation } from "../src/model/operations.ts";
import { Members } from "./members.ts";

const keysOf = (count: number): string[] =>
  Array.from({ length: count }, (_, place) => `k${place}`);

async function tableOf(store: StoreMember): Promise<CounterTable> {
  const memory = await counterMemoryOf(store, 1);
  assert(memory !== undefined, "the member has a table");
  return new CounterTable(memory);
}

function countAll(store: StoreMember, keys: readonly string[], ttlMs: number): Promise<unknown> {
  return Promise.all(keys.map((key) => store.increment({ key, by: 1, max: 1000, ttlMs })));
}

/** Compares a table with the state. A key whose lease is among the `promoted` may be unknown. */
async function compare(
  members: Members,
  store: StoreMember,
  table: CounterTable,
  keys: readonly string[],
  promoted = new Set<string>(),
): Promise<void> {
  await members.settle();
  const readings = keys.map((key) => table.read(key));
  const { entries, revision } = await members.done(
    store.range(prefixRange("k"), { consistency: "local" }),
  );
  const byKey = new Map(entries.map((entry) => [entry.key, entry]));
  const wrong = keys.filter((key, place) => {
    const [entry, reading] = [byKey.get(key), readings[place]];
    if (reading !== undefined && reading.revision !== revision) return true;
    if (entry === undefined) return reading?.value !== 0;
    if (reading === undefined && promoted.has(entry.lease)) return false;
    return reading?.value !== (entry.lease === noLease ? undefined : counterIn(entry.value));
  });
  expect(wrong).toEqual([]);
}

function randomWrite(
  store: StoreMember,
  random: SeededRandom,
  keys: readonly string[],
  promoted: Set<string>,
): Promise<unknown> {
  const pick = <Item>(items: readonly Item[]): Item => at(items, random.uint32() % items.length);
  const [key, other, ttlMs] = [pick(keys), pick(keys), pick([50, 300, 2000])];
  const put = { kind: "put", key, value: pick(["7", "-3", "text"]) } as const;
  const together = (...success: Operation[]) =>
    ({ kind: "transaction", comparisons: [], success, failure: [] }) as const;
  const series = { isSeries: true, ...together({ ...put, ttlMs }, { ...put, value: "9", ttlMs }) };
  const failing = { ...put, key: "missing", keepLease: true };
  const leaseOfKey = async (): Promise<string> => {
    const { lease } = (await store.increment({ key, by: 1, ttlMs })).result;
    promoted.add(lease);
    return lease;
  };
  return pick<() => Promise<unknown>>([
    () => countAll(store, keys, ttlMs),
    () => store.increment({ key, by: 2, ttlMs, restarts: true }),
    () => store.write(put),
    () => store.write({ ...put, ttlMs }),
    () => store.write(series),
    () => store.write({ kind: "delete", ...prefixRange(key.slice(0, 3)) }),
    () =>
      store.write(together({ ...put, keepLease: true }, { kind: "delete", key: other }, failing)),
    () => store.write(together({ ...put, ttlMs }, failing)),
    async () => store.write({ ...put, key: other, lease: await leaseOfKey() }),
    async () => store.revoke(await leaseOfKey()),
  ])().catch(expected);
}

test.for(sized([1], [1, 2, 3, 4, 5, 6]))(
  "a table that is built amid random writes agrees with the state, with seed %i",
  async (seed) => {
    const members = new Members(undefined, [1]);
    const { store } = await members.start(1, { tuning: { sliceEffort: 20 } });
    const [keys, random, promoted] = [
      keysOf(sized(150, 600)),
      new SeededRandom(seed),
      new Set<string>(),
    ];
    const write = () =>
      Promise.all([1, 2, 3, 4].map(() => randomWrite(store, random, keys, promoted)));
    await members.done(countAll(store, keys, 300));
    // Keys that are watched expire by another path.
    if (seed % 2 === 0) await members.done(store.watch(prefixRange("k2")));
    await members.run(seed % 3 === 0 ? 400 : 0);
    const [table] = await members.done(
      Promise.all([
        tableOf(store),
        store.write({ kind: "delete", ...prefixRange("k9") }),
        countAll(store, keys.toReversed(), 300),
        write(),
      ]),
    );
    for (let round = sized(10, 40); round > 0; round--) {
      await compare(members, store, table, keys, promoted);
      await members.done(write());
      await members.run(random.uint32() % 300);
    }
  },
);

longTest("a table is replaced when it gets too full, and when it gets too empty", async () => {
  const members = new Members(undefined, [1]);
  const { store } = await members.start(1);
  const keys = keysOf(13_000);
  const small = await members.done(tableOf(store));
  for (let from = 0; from < keys.length; from += 1000) {
    await members.done(countAll(store, keys.slice(from, from + 1000), 5000));
  }
  const large = await members.done(tableOf(store));
  expect([small.isRetired, large.slotCount]).toEqual([true, 4 * small.slotCount]);
  await compare(members, store, large, keys);
  await members.run(8000);
  const last = await members.done(tableOf(store));
  expect([large.isRetired, last.slotCount]).toEqual([true, small.slotCount]);
  await compare(members, store, last, keys);
});

test("a table is retired when its member restores a snapshot, or stops", async () => {
  const members = await Members.ready();
  const {
    leader,
    followers: [{ id, store }],
  } = members;
  const keys = keysOf(10);
  const earlier = await members.done(tableOf(store));
  members.hub.isolate(id);
  await members.done(countAll(leader.store, keys, 60_000));
  for (const key of "abcd") {
    await members.done(leader.store.write({ kind: "put", key, value: "x".repeat(10_000) }));
  }
  await members.run(3000);
  await members.done(leader.replica.snapshot());
  members.hub.rejoin(id);
  await members.done(store.range({ key: "k0" }));
  expect(earlier.isRetired).toBe(true);
  await members.done(countAll(store, keys.slice(5), 60_000));
  const later = await members.done(tableOf(store));
  await compare(members, store, later, keys);
  await members.stop(id);
  expect(later.isRetired).toBe(true);
});
