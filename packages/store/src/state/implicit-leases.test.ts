import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { endOfKeys } from "../model/keys.ts";
import { firstNumberFrom, numberedLeaseId, numberOfLease } from "../model/lease-id.ts";
import type { Keyed } from "../tree/leaf.ts";
import { Tree } from "../tree/tree.ts";
import { AllLeases } from "./all-leases.ts";
import { type ImplicitLease, ImplicitLeases, type ImplicitLeaseView } from "./implicit-leases.ts";
import { type ReplicatedLease, newLease } from "./view.ts";

const allOf = (view: ImplicitLeaseView, first = 0): ImplicitLease[] => [...view.from(first)].flat();

const keyOf = (number: number): string => `k${number}`;

/** A version of `key`, which `serial` distinguishes from others. */
function itemOf(key: string, serial = 0): Keyed & { serial: number } {
  return { key, serial };
}

test.for([1, 15, 16, 2 ** 28 - 1, 2 ** 28, 1_798_524_411_825_001, Number.MAX_SAFE_INTEGER])(
  "the id of the number %i has its digits, and leads back to it",
  (number) => {
    const id = numberedLeaseId(number);
    expect(id).toBe(`7f${number.toString(16).padStart(14, "0")}`);
    expect([numberOfLease(id), firstNumberFrom(id)]).toEqual([number, number]);
    expect(firstNumberFrom(`${id}\0`)).toBe(number + 1);
  },
);

test("other ids have no number", () => {
  const ids = ["", "7e00000000000001", "7fffffffffffffff"];
  expect(ids.map(numberOfLease)).toEqual([0, 0, 0]);
});

longTest.for([1, 2, 3])("the table and its copies agree with a list, for the seed %i", (seed) => {
  const random = new SeededRandom(seed);
  const below = (count: number): number => random.uint32() % count;
  const table = new ImplicitLeases<Keyed>();
  let list: ImplicitLease[] = [];
  const copies: [ImplicitLeaseView, ImplicitLease[]][] = [];
  for (let round = 0; round < 30; round++) {
    for (let count = below(500); count > 0; count--) {
      const [number, ttlMs, isWindow] = [
        table.lastNumber + 1 + below(3),
        1 + below(50),
        below(2) > 0,
      ];
      const endsAt = below(3) > 0 ? 1 + below(1000) : Infinity;
      const id = table.add(number, ttlMs, isWindow, endsAt);
      if (below(2) > 0) table.attach(id, itemOf(keyOf(number), below(5000)));
      table.attach(id, itemOf(keyOf(number), number));
      list.push({ number, key: keyOf(number), ttlMs, isWindow, endsAt });
    }
    copies.push([table.copy(), [...list]]);
    const share = below(100);
    list = list.filter(
      ({ number }) => below(100) >= share || table.remove(numberedLeaseId(number)),
    );
    // If all leases are dated, whole chunks can end.
    const [first, last] = [below(table.lastNumber), below(table.lastNumber)];
    const [from, to, startMs] = round % 3 === 0 ? [0, Infinity, 0] : [first, last, below(1000)];
    table.date(from, to, startMs);
    list = list.map((one) => {
      const isMeant = one.endsAt === Infinity && from <= one.number && one.number <= to;
      return isMeant ? { ...one, endsAt: startMs + one.ttlMs } : one;
    });
    copies.push([table.copy(), [...list]]);
    const [untilMs, countMax, onlyWindows] = [below(2000), below(700), below(2) > 0];
    const ending = list
      .filter(({ endsAt, isWindow }) => endsAt <= untilMs && (isWindow || !onlyWindows))
      .slice(0, countMax);
    expect(table.removeEnding(untilMs, countMax, onlyWindows)).toEqual(
      ending.map(({ key, number }) => itemOf(key, number)),
    );
    list = list.filter((one) => !ending.includes(one));
    table.verify();
    const windows = list.filter(({ isWindow }) => isWindow);
    const ends = windows.map(({ endsAt }) => endsAt).filter(Number.isFinite);
    expect(allOf(table, first)).toEqual(list.filter(({ number }) => number >= first));
    const earliest = Math.min(...list.map(({ endsAt }) => endsAt), Number.MAX_SAFE_INTEGER);
    expect(table.hasEnding(earliest - 1)).toBe(false);
    expect(table.endsAtBound).toBeGreaterThanOrEqual(earliest);
    expect(table.hasEnding(earliest)).toBe(earliest < Number.MAX_SAFE_INTEGER);
    expect(table.endOfWindows(9)).toBe(
      ends
        .sort((a, b) => a - b)
        .slice(0, 9)
        .at(-1),
    );
    expect(table).toMatchObject({
      count: list.length,
      windowCount: windows.length,
      windowKeyBytes: windows.map(({ key }) => key).join("").length,
    });
    expect(table.get(numberedLeaseId(first))).toEqual(list.find(({ number }) => number === first));
  }
  for (const [copy, then] of copies) expect(allOf(copy)).toEqual(then);
  for (const { number } of list) table.remove(numberedLeaseId(number));
  expect(table.hashes).toMatchObject({ firstHash: 0, secondHash: 0 });
});

test("granted and implicit leases are walked in one order", () => {
  const [granted, implicit] = [new Tree<ReplicatedLease>(), new ImplicitLeases<Keyed>()];
  const numbered = Array.from({ length: 700 }, (_, place) => numberedLeaseId(place + 1));
  const ids = ["0000000000000001", ...numbered, "ff00000000000000"];
  for (const id of ids) {
    if (numberOfLease(id) % 7 === 0) granted.set(newLease({ key: id, ttlMs: 1, serial: 1 }));
    else implicit.add(numberOfLease(id), 1, false, 1);
  }
  const leases = new AllLeases(granted, implicit);
  const ends = ["", `${ids[6]}\0`, ids[7], ids[300], ids[700], "8", endOfKeys].map(String);
  for (const from of ends) {
    for (const to of ends) {
      const expected = ids.filter((id) => from <= id && id < to);
      const walked = (descending: boolean): string[] =>
        [...leases.walk({ from, to, descending })].flat().map(({ key }) => key);
      expect([walked(false), walked(true).toReversed()]).toEqual([expected, expected]);
    }
  }
});

test("leases that end together leave no chunk behind, and the one found last is gone too", () => {
  const table = new ImplicitLeases<Keyed>();
  for (let number = 1; number <= 1000; number++) {
    table.attach(table.add(number, 5, false, 5), itemOf("k"));
  }
  expect(table.has(numberedLeaseId(7))).toBe(true);
  expect(table.removeEnding(5, 1000, false)).toHaveLength(1000);
  expect(table.has(numberedLeaseId(7))).toBe(false);
  expect([...table.from(0)]).toEqual([]);
});

test.for([1, 1_800_000_000_000_001, 1_800_002_400_000_001])(
  "a listing from the start has the lease with the number %i, as after a restore",
  (number) => {
    const table = new ImplicitLeases<Keyed>();
    table.attach(table.add(number, 1000, false, 5000), itemOf("key"));
    expect(allOf(table).map((lease) => lease.number)).toEqual([number]);
  },
);
