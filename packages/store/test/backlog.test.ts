// @module-tag long
// More keys are due than one step may end. They are deleted in bulk, and leave the tree of keys later.
import { Readable } from "node:stream";
import { at } from "@quorate/core";
import { ManualClock, SeededRandom } from "@quorate/runtime/testing";
import { describe, expect, test } from "vitest";
import { longTest, sampled, sized } from "../../../scripts/suite/effort.ts";
import { encodeStoreCommand, type Step } from "../src/format/command.ts";
import { encodeStoreSnapshot } from "../src/format/snapshot.ts";
import { StoreMachine } from "../src/machine/machine.ts";
import { nobody } from "../src/machine/observer.ts";
import { Pruner } from "../src/member/pruner.ts";
import { endOfKeys } from "../src/model/keys.ts";
import { endedKeyCountMax } from "../src/model/limits.ts";
import type { Operation, RangeRequest } from "../src/model/operations.ts";
import type { RawWatch } from "../src/model/raw-store.ts";
import { findRange } from "../src/state/range.ts";
import type { View } from "../src/state/view.ts";
import { atOnce, TimeSlicer } from "../src/tree/work.ts";
import { entryOf, put, when } from "./driven-machine.ts";
import { Members } from "./members.ts";

const checkpoint = { ageMs: 0, wallMs: 0, boot: 0, uptimeMs: 0 };
const clock: Step = { kind: "clock", term: 1, epoch: 0, checkpoint };
const all = { key: "", end: endOfKeys };

/** Two machines that end the same keys at the same revisions: one in bulk, and one key by key. */
class Twins {
  readonly bulk = new StoreMachine();
  readonly single = new StoreMachine();
  #index = 0;
  #ttlMs = 0;

  constructor(historyCountMax: number, historyBytesMax: number) {
    this.bulk.prunesAtOnce = false;
    const limits = { countMax: historyCountMax, bytesMax: historyBytesMax };
    this.#apply([{ kind: "upgrade", limits, format: 4 }]);
  }

  /** Each key ends after those before it, so that a time says as well as a count which keys end. */
  nextTtlMs(): number {
    return ++this.#ttlMs;
  }

  write(...operations: Operation[]): void {
    this.step(...operations.map((operation): Step => ({ kind: "write", operation })));
  }

  step(...steps: Step[]): void {
    this.#apply([clock, ...steps]);
  }

  /** Ends the first `count` keys. If `isLast`, no others are due. */
  expire(count: number, isLast: boolean): void {
    const untilMs = [...this.single.implicit.from(0)].flat()[count - 1]?.endsAt;
    if (untilMs === undefined) return;
    this.#apply(
      [clock, { kind: "expire-keys", untilMs: isLast ? untilMs : untilMs + 200, countMax: count }],
      [clock, { kind: "expire-keys", untilMs, countMax: endedKeyCountMax }],
    );
  }

  #apply(steps: Step[], ofSingle = steps): void {
    const index = ++this.#index;
    const results = this.bulk.applyNow([entryOf(index, encodeStoreCommand(steps))]);
    expect(results).toEqual(this.single.applyNow([entryOf(index, encodeStoreCommand(ofSingle))]));
  }
}

function viewOf({ view }: StoreMachine): View {
  return at(view === undefined ? [] : [view], 0);
}

const staleCountOf = (one: StoreMachine): number => viewOf(one).keys.weight - one.keyCount;

function answerOf(view: View, request: RangeRequest, slicer = new TimeSlicer()): string {
  return JSON.stringify(atOnce(findRange(view, request, slicer)));
}

const snapshotOf = (view: View): string =>
  Buffer.concat([...encodeStoreSnapshot(view)]).toString("hex");
const summaryOf = (one: StoreMachine): unknown => [one.digest(), one.figures(), one.sizeBytes];

function treeOf(machine: StoreMachine): string {
  const versions = [...viewOf(machine).keys.walk({ from: "", to: endOfKeys })].flat();
  return versions.map(({ key, modRevision, version }) => `${key} ${modRevision} ${version}`).join();
}

/** Twins with 4,000 keys that expire in another order than their own, between two that stay. */
function filled(historyCountMax: number, historyBytesMax = 1e9): Twins {
  const twins = new Twins(historyCountMax, historyBytesMax);
  twins.write(put("a"), put("z"));
  for (let first = 0; first < 4000; first += 200) {
    const keys = Array.from({ length: 200 }, (_, place) => `k${((first + place) * 2377) % 4000}`);
    twins.write(...keys.map((key) => expiring(key, twins.nextTtlMs())));
  }
  return twins;
}

function expiring(key: string, ttlMs: number): Operation {
  return { kind: "put", key, value: key.repeat(key.endsWith("7") ? 20 : 1), ttlMs };
}

describe("deletes in bulk", () => {
  const seeds = Array.from({ length: sized(6, 40) }, (_, seed) => seed + 1);

  longTest.for(seeds)("cannot be told from single ones, for the seed %i", (seed) => {
    const random = new SeededRandom(seed);
    const below = (count: number): number => random.uint32() % count;
    const twins = filled(at([0, 150, 5000], seed % 3));
    const { bulk, single } = twins;
    const anyKey = (): string => `k${below(4000)}`;
    const anyRange = (): { key: string; end?: string } => {
      const key = anyKey();
      return at(
        [all, { key }, { key, end: `${key}9` }, { key, end: "l" }, { key: "l", end: "{" }],
        below(5),
      );
    };
    const anyWrite = (): Operation => {
      const key = anyKey();
      const exists = { key, is: ">", target: "version", operand: 0 } as const;
      const operations: Operation[] = [
        expiring(key, twins.nextTtlMs()),
        put(key),
        { kind: "put", key, value: "kept", keepLease: true, previous: true },
        { kind: "delete", key, previous: true },
        { kind: "delete", key, end: `${key}\0\0` },
        when([exists], [{ kind: "range", key }], [expiring(key, twins.nextTtlMs())]),
        when([], [put(key), put("fails", "v", "1".repeat(16))]),
      ];
      return at(operations, below(operations.length));
    };
    const views: [View, View][] = [];
    let staleCountMax = 0;
    for (let round = 0; round < 25; round++) {
      twins.expire(1 + below(seed % 2 === 0 ? 20 : 300), below(3) === 0);
      staleCountMax = Math.max(staleCountMax, staleCountOf(bulk));
      views.push([viewOf(bulk), viewOf(single)]);
      twins.write(...Array.from({ length: below(40) }, anyWrite));
      twins.step({ kind: "increment", key: anyKey(), by: 1 });
      if (below(8) === 0) {
        twins.step({ kind: "compact", revision: viewOf(bulk).revision - below(50) });
      }
      bulk.prune(below(3) * below(1000));
      if (round % 4 === 0) bulk.verify();
      views.push([viewOf(bulk), viewOf(single)]);
      expect(summaryOf(bulk)).toEqual(summaryOf(single));
    }
    for (const [one, other] of views) {
      const { revision, compactedRevision } = other;
      for (const old of [0, compactedRevision + below(revision - compactedRevision + 1)]) {
        const request = { ...anyRange(), revision: old, count: "also", limit: 30 } as const;
        expect(answerOf(one, request)).toBe(answerOf(other, request));
      }
      if (below(10) === 0) expect(snapshotOf(one)).toBe(snapshotOf(other));
    }
    while (single.implicit.count > 0) twins.expire(Math.min(500, single.implicit.count), true);
    expect([bulk.prune(Infinity), staleCountOf(bulk), staleCountOf(single)]).toEqual([false, 0, 0]);
    expect(staleCountMax).toBeGreaterThan(0);
    expect(treeOf(bulk)).toBe(treeOf(single));
  });

  // A record of the history has 256 deletes.
  test.for(
    sampled(
      [
        [0, 1e9],
        [255, 1e9],
        [256, 1e9],
        [257, 1e9],
        [5000, 0],
        [5000, 100_000],
        [5000, 300_000],
      ] as const,
      2,
    ),
  )("are forgotten like single ones, within the limits %o", ([countMax, bytesMax]) => {
    const twins = filled(countMax, bytesMax);
    const { bulk, single } = twins;
    for (const count of [256, 512, 256, 1000, 24, 768, 256, 928]) {
      twins.expire(count, false);
      expect(summaryOf(bulk)).toEqual(summaryOf(single));
      // This write turns the second delete of the fourth record into an ordinary change.
      if (bulk.implicit.count === 4000 - 1024) twins.write(put(`k${(769 * 2377) % 4000}`));
      // Pruning does that to every delete that the history still has.
      if (count === 768) bulk.prune(Infinity);
    }
    expect(snapshotOf(viewOf(bulk))).toBe(snapshotOf(viewOf(single)));
    bulk.prune(Infinity);
    expect(treeOf(bulk)).toBe(treeOf(single));
  });

  // Each of these deletes counts as 262 bytes.
  test.for([-1, 0, 1, 261, 262])(
    "are forgotten exactly, with room for a record and %i bytes",
    (more) => {
      const twins = new Twins(5000, 256 * 262 + more);
      const keys = Array.from({ length: 768 }, (_, number) => `k${1000 + number}`);
      twins.write(
        ...keys.map((key): Operation => ({
          kind: "put",
          key,
          value: "v",
          ttlMs: twins.nextTtlMs(),
        })),
      );
      twins.expire(768, true);
      expect(summaryOf(twins.bulk)).toEqual(summaryOf(twins.single));
    },
  );

  test("that nobody watches are reported 256 at a time, even if the step may end more", async () => {
    const revisions: number[] = [];
    const observer = { ...nobody, onRevision: (revision: number) => revisions.push(revision) };
    const machine = new StoreMachine(undefined, observer);
    machine.prunesAtOnce = false;
    const twins = new Twins(0, 0);
    for (let first = 0; first < 4096; first += 256) {
      const keys = Array.from({ length: 256 }, (_, place) => `k${first + place}0`);
      twins.write(...keys.map((key) => expiring(key, 5)));
    }
    await machine.snapshots.restore(Readable.from(twins.bulk.snapshots.save()));
    revisions.length = 0;
    const expire: Step = { kind: "expire-keys", untilMs: 5, countMax: endedKeyCountMax };
    machine.applyNow([entryOf(100, encodeStoreCommand([clock, expire]))]);
    expect(revisions).toHaveLength(16);
    expect([staleCountOf(machine), revisions.at(-1)]).toEqual([4096, machine.revision]);
  });

  test("stay in the tree until the keys that were due at first are gone", () => {
    const twins = filled(0);
    twins.expire(100, false);
    twins.expire(199, false);
    expect([twins.bulk.prune(Infinity), staleCountOf(twins.bulk)]).toEqual([false, 299]);
    twins.expire(1, false);
    expect([twins.bulk.prune(Infinity), staleCountOf(twins.bulk)]).toEqual([false, 0]);
  });

  longTest("do not pile up while the leader never catches up", () => {
    const twins = filled(0);
    for (let round = 0; round < 100; round++) {
      const keys = Array.from({ length: 100 }, (_, place) => `n${place}/${round}`);
      twins.write(...keys.map((key) => expiring(key, twins.nextTtlMs())));
      twins.expire(100, false);
      twins.bulk.prune(600);
    }
    expect(staleCountOf(twins.bulk)).toBeLessThan(1500);
  });

  test("are pruned at once by a machine that has no member", () => {
    const twins = filled(0);
    twins.bulk.prunesAtOnce = true;
    twins.expire(100, true);
    expect(treeOf(twins.bulk)).toBe(treeOf(twins.single));
  });

  test("of a few keys are pruned without a pass through the tree", () => {
    const twins = filled(0);
    twins.expire(10, true);
    // This is the last of those keys, which pruning comes to first.
    twins.write(put(`k${(9 * 2377) % 4000}`));
    expect([twins.bulk.prune(200), staleCountOf(twins.bulk)]).toEqual([false, 0]);
    expect(treeOf(twins.bulk)).toBe(treeOf(twins.single));
  });

  longTest("are not pruned in the middle of an entry", async () => {
    const { bulk } = filled(0);
    const machine = new StoreMachine(new TimeSlicer(1, { defer: queueMicrotask }));
    machine.prunesAtOnce = false;
    await machine.snapshots.restore(Readable.from(bulk.snapshots.save()));
    const expire: Step = { kind: "expire-keys", untilMs: 5, countMax: 5 };
    await machine.apply([entryOf(100, encodeStoreCommand([clock, expire]))]);
    const applying = machine.apply([entryOf(101, encodeStoreCommand([clock]))]);
    expect(machine.prune(Infinity)).toBe(false);
    await applying;
    expect(staleCountOf(machine)).toBe(5);
    expect([machine.prune(Infinity), staleCountOf(machine)]).toEqual([false, 0]);
  });

  test("are left out of a count, wherever its range begins or ends", () => {
    const twins = filled(0);
    twins.expire(2, false);
    const ends = ["", "k0", "k0\0", "k2377", "k2377\0", "l"];
    for (const [key, end] of ends.flatMap((one) => ends.map((other) => [one, other] as const))) {
      const request = { key, end, count: "only" } as const;
      expect(answerOf(viewOf(twins.bulk), request)).toBe(answerOf(viewOf(twins.single), request));
    }
    const { versions, revision } = viewOf(twins.bulk);
    expect(atOnce(versions.mayHaveChanged({ key: "k2377" }, revision - 1, new TimeSlicer()))).toBe(
      true,
    );
  });

  test("release the memory of their values when the history forgets them", () => {
    const twins = filled(0);
    const home = viewOf(twins.bulk).keys.get("k2377")?.home;
    for (let step = 0; step < 8; step++) twins.expire(500, true);
    twins.write(put("a"));
    expect(home).toMatchObject({ usedBytes: 0 });
  });

  test.for([all, { key: "k", end: "l" }, { key: "k6", end: "l" }])(
    "do not slow down the count of a range that has all of them or none: %o",
    (range) => {
      const twins = filled(0);
      twins.write(...Array.from({ length: 9 }, () => put("z")));
      twins.expire(1, false);
      const request = { ...range, count: "only" } as const;
      const slicer = new TimeSlicer(50);
      expect(answerOf(viewOf(twins.bulk), request, slicer)).toBe(
        answerOf(viewOf(twins.single), request),
      );
      expect([staleCountOf(twins.bulk), slicer.spend(0)]).toEqual([1, false]);
    },
  );
});

longTest.for([
  ["at once", Infinity],
  ["in slices", 2000],
] as const)("pruning keeps up with bursts of keys that are applied %s", async ([, sliceEffort]) => {
  const time = new ManualClock();
  const slicer = new TimeSlicer(sliceEffort, { defer: (work) => void time.setTimer(2, work) });
  const machine = new StoreMachine(slicer);
  const pruner = new Pruner(machine, time);
  let index = 0;
  const apply = async (steps: Step[]): Promise<void> => {
    void machine.apply([entryOf(++index, encodeStoreCommand(steps))]);
    while (machine.appliedIndex < index) {
      time.advance(1);
      await new Promise((resolve) => setImmediate(resolve));
    }
    pruner.onApplied();
  };
  await apply([{ kind: "upgrade", limits: { countMax: 0, bytesMax: 0 }, format: 4 }]);
  for (let burst = 0; burst < 20; burst++) {
    const writes = Array.from({ length: 3000 }, (_, place): Step => {
      return { kind: "write", operation: expiring(`k${place}/${burst}`, 1) };
    });
    await apply([clock, ...writes, { kind: "expire-keys", untilMs: 1, countMax: 3000 }]);
    time.advance(24);
  }
  expect(staleCountOf(machine)).toBeLessThan(6000);
});

describe("a group with a backlog", () => {
  const keys = Array.from({ length: 2500 }, (_, number) => `k${(number * 2377) % 2500}`);

  async function deletedKeys(group: Members, watch: RawWatch, count: number): Promise<string[]> {
    const deleted: string[] = [];
    while (deleted.length < count) {
      const batch = await group.done(watch.next());
      deleted.push(...(batch?.changes ?? []).map(({ entry }) => entry.key));
    }
    return deleted;
  }

  async function withBacklog(expiringKeys = keys): Promise<Members> {
    const group = await Members.ready({ history: { countMax: 10_000, bytesMax: 2 ** 24 } });
    const { store } = group.leader;
    await group.done(store.write(expiring("first", 600_000)));
    await group.run(500);
    await group.done(Promise.all(expiringKeys.map((key) => store.write(expiring(key, 5000)))));
    await group.run(100);
    return group;
  }

  longTest("tells its watchers of every key, and prunes the tree of every member", async () => {
    const group = await withBacklog();
    const [{ store }] = group.followers;
    const watch = await group.done(store.watch({ key: "k1", end: "k2" }));
    const watched = keys.filter((key) => key.startsWith("k1"));

    expect(await deletedKeys(group, watch, watched.length)).toEqual(watched);
    await group.run(1000);
    expect(
      group.all.map(({ store: { machine } }) => [machine.keyCount, staleCountOf(machine)]),
    ).toEqual(group.all.map(() => [1, 0]));
  });

  longTest("takes small steps in quick succession", async () => {
    const group = await withBacklog([]);
    const { store } = group.leader;
    const writes = Array.from({ length: 12_000 }, (_, number) => {
      return store.write(expiring(`k${number}`, number % 2 === 0 ? 5000 : 600_000));
    });
    await group.done(Promise.all(writes));
    await group.until(() => store.machine.keyCount < 12_001);
    expect(store.machine.keyCount).toBe(12_001 - 1024);
    await group.run(60);
    expect(store.machine.keyCount).toBe(6001);
  });

  longTest("prunes slowly while it is idle, and faster while keys are written", async () => {
    const group = await withBacklog(Array.from({ length: 14_000 }, (_, number) => `k${number}`));
    const { store } = group.leader;
    const prunedIn20Ms = async (writeCount: number): Promise<number> => {
      const before = staleCountOf(store.machine);
      const writes: Promise<unknown>[] = [];
      for (let pause = 0; pause < 5; pause++) {
        for (let count = 0; count < writeCount; count++) writes.push(store.write(put("a")));
        await group.run(4);
      }
      const prunedCount = before - staleCountOf(store.machine);
      await group.done(Promise.all(writes));
      return prunedCount;
    };
    await group.until(() => store.machine.keyCount === 1);
    const idleCount = await prunedIn20Ms(0);
    expect(idleCount).toBeGreaterThan(0);
    expect(await prunedIn20Ms(300)).toBeGreaterThan(2 * idleCount);
  });

  test("shows a watch from an earlier revision the deletes of keys that are still in the tree", async () => {
    const group = await withBacklog();
    const { store } = group.leader;
    const from = store.status().revision + 1;
    await group.until(() => store.machine.needsPruning);
    const watch = await group.done(store.watch({ key: at(keys, 3), from }));
    const batch = await group.done(watch.next());
    expect(store.machine.needsPruning).toBe(true);
    expect(batch?.changes).toMatchObject([{ kind: "delete", entry: { modRevision: from + 3 } }]);
  });
});
