// What waits between an application and its member, when one of them is faster than the other.
import { Session } from "node:inspector/promises";
import { setImmediate as nextIteration } from "node:timers/promises";
import { expected } from "@quorate/core";
import { openReplica } from "@quorate/runtime";
import type { KeyValue, Operation, RawWatch } from "@quorate/store";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { MemoryGroup, replicaOptionsOf } from "../../runtime/test/memory-group.ts";
import { Entries } from "../src/front/entries.ts";
import type { Batch } from "../src/link/packing.ts";
import { LinkPair } from "./link-pair.ts";
import { type LinkedStore, openLinked, platformOf } from "./linked-stores.ts";

const mebi = 2 ** 20;
const large = new Uint8Array(mebi);

async function setUp(memoryBytesMax = 1024 * mebi) {
  const tuning = { watchQueueCountMax: 10, sliceEffort: 100, pageCountMax: 200 };
  const group = new MemoryGroup<LinkedStore>(
    (process) =>
      openLinked(
        platformOf(process.clock, process.random),
        (program) =>
          openReplica({ ...program, ...replicaOptionsOf(process), voters: [1], memoryBytesMax }),
        { tuning, history: { countMax: 50 } },
      ),
    { close: ({ store }) => store.close(), statusOf: ({ far }) => far.replica.status() },
  );
  await group.start(1);
  await group.untilLed();
  const { far } = group.leader;
  const fill = (count: number, value: Uint8Array | string, ttlMs?: number) =>
    group.done(
      Promise.all(
        times(count, (at) => far.member.write({ kind: "put", key: `k${at}`, value, ttlMs })),
      ),
    );
  return { group, fill, ...group.leader };
}

/** Notes each entry that the member copies out of its state, which must have the key "k0". */
function spyOnCopies({ member }: LinkedStore["far"]) {
  const versions = Object.getPrototypeOf(member.machine.view?.keys.get("k0")) as {
    toEntry(): KeyValue;
  };
  return vi.spyOn(versions, "toEntry");
}

function times<Item>(length: number, make: (at: number) => Item): Item[] {
  return Array.from({ length }, (_, at) => make(at));
}

function mebibytesIn({ batches }: { batches: Batch[] }): number {
  const contents = batches
    .flat()
    .filter((item) => typeof item === "string" || item instanceof Uint8Array);
  return Math.floor(contents.reduce((sum, { length }) => sum + length, 0) / mebi);
}

describe("large answers for a blocked application", () => {
  async function congested() {
    const parts = await setUp();
    const { group, member, pair, fill } = parts;
    await fill(200, "");
    await fill(1, large);
    const resume = pair.toApplication.stall();
    const answered: string[] = [];
    const reads = times(20, () =>
      member.range({ key: "k0", limit: 1 }).then(() => answered.push("read")),
    );
    await group.settle();
    return { resume, answered, reads, ...parts };
  }

  test("wait, are overtaken by a renewal, and all arrive before the member closes", async () => {
    const { group, member, replica, pair, resume, answered, reads } = await congested();
    void member.renew("7e5e000000000001").then(() => answered.push("renewal"));
    await group.run(500);
    const closing = replica.close();
    await group.run(500);
    expect(mebibytesIn(pair.toApplication)).toBe(8);
    resume();
    await group.done(Promise.all([closing, ...reads]));
    expect([answered.indexOf("renewal"), answered.length]).toEqual([8, 21]);
  });

  longTest("keep the member from building more pages", async () => {
    const { group, member, far, resume } = await congested();
    const copy = spyOnCopies(far);
    onTestFinished(() => copy.mockRestore());
    const pages = Promise.all(times(10, () => member.scan({ key: "k1", end: "l" }).next()));
    await group.run(500);
    expect(copy.mock.calls.length).toBeLessThan(199);
    resume();
    expect((await group.done(pages)).map(({ value }) => value?.entries.length)).toEqual(
      times(10, () => 199),
    );
  });

  test("do not delay its exit, and are not sent then", async () => {
    const { group, member, pair, connection } = await congested();
    void member.range({ key: "k1", end: "l" });
    // Only a program that survives its exit event would see the next iteration of the event loop.
    connection.fail = () => {};
    connection.beginExit("leases");
    await group.run(100);
    expect([connection.hasExited(), mebibytesIn(pair.toApplication)]).toEqual([true, 8]);
  });
});

longTest("neither side keeps the last page of a list that waits for its next", async () => {
  const { group, store, far, pair, fill } = await setUp();
  await fill(201, "1");
  const [copy, decode] = [spyOnCopies(far), vi.spyOn(Entries.prototype, "entry")];
  onTestFinished(() => void vi.restoreAllMocks());
  const list = store.list("k")[Symbol.asyncIterator]();
  await group.done(list.next());
  const copiesOf = (at: number): unknown[] => [
    copy.mock.results[at]?.value,
    decode.mock.calls[at]?.[0],
    decode.mock.results[at]?.value,
  ];
  const weakCopies = () => copiesOf(100).map((entry) => new WeakRef(entry as object));
  const copies = weakCopies();
  for (const spy of [copy, decode]) spy.mockRestore();
  pair.toMember.stall();
  for (let count = 0; count < 200; count++) void list.next();
  await nextIteration();
  const inspector = new Session();
  inspector.connect();
  await inspector.post("HeapProfiler.collectGarbage");
  // To disconnect inside the callback of that call can block the process.
  await nextIteration();
  inspector.disconnect();
  expect(copies.filter((entry) => entry.deref() !== undefined)).toHaveLength(0);
});

describe("large calls", () => {
  function linked() {
    const time = new MemoryGroup(() => undefined);
    const pair = new LinkPair(time.clock);
    interface Api {
      take(at: number, value: unknown): void;
    }
    const taken: number[] = [];
    pair.member.serve<Api>({ take: ([at]) => void taken.push(at) });
    const call = (at: number, value: unknown) =>
      pair.application.remote<Api>().call("take", [at, value]);
    return { time, pair, taken, call };
  }

  test("wait for the member to catch up, and keep their order", async () => {
    const { time, pair, taken, call } = linked();
    const calls = times(40, (at) => call(at, at % 2 === 0 ? "x".repeat(mebi) : "small"));
    pair.application.flush();
    expect(mebibytesIn(pair.toMember)).toBeLessThanOrEqual(8);
    await time.done(Promise.all(calls));
    expect(taken).toEqual(times(40, (at) => at));
  });

  longTest(
    "block once for a silent member, and are refused beyond a limit, unlike small ones",
    async () => {
      const { time, pair, taken, call } = linked();
      const resume = pair.toMember.stall();
      const calls = Promise.allSettled([...times(65, (at) => call(at, large)), call(65, "small")]);
      resume();
      expect((await time.done(calls))[64]).toMatchObject({
        reason: { code: "busy", outcome: "not-applied" },
      });
      await time.done(call(66, large));
      expect([pair.timeoutCount, taken.slice(63)]).toEqual([1, [63, 65, 66]]);
    },
  );

  test("are refused without a copy if they are too large", async () => {
    const { group, store, member, replica, pair } = await setUp();
    const huge = new Uint8Array(5 * mebi);
    const key = "k".repeat(2 * mebi);
    const success = times(5, (at): Operation => ({ kind: "put", key: `k${at}`, value: large }));
    const write = vi.spyOn(member, "write");
    pair.toMember.stall();
    const calls = Promise.allSettled([
      store.as("bytes").put("a", huge),
      member.write({ kind: "transaction", comparisons: [], success, failure: [] }),
      member.range({ key }),
      member.read({ kind: "range", key }),
      member.scan({ key }).next(),
      member.watch({ key }),
      member.increment({ key, by: 1 }),
      replica.propose(huge),
    ]);
    expect(await group.done(calls)).toMatchObject(
      times(8, () => ({ reason: { code: "too_large" } })),
    );
    expect(mebibytesIn(pair.toMember)).toBe(0);
    expect(write.mock.calls.some(([put]) => put.kind === "put" && put.value === huge)).toBe(true);
  });
});

describe("a watch", () => {
  /** Reads `count` changes, which must have consecutive revisions. */
  async function follow(watch: RawWatch, count: number): Promise<void> {
    const first = watch.revision + 1;
    const revisions: number[] = [];
    while (revisions.length < count) {
      for (const { entry } of (await watch.next())?.changes ?? []) {
        revisions.push(entry.modRevision);
      }
      expect(watch.revision).toBe(first + revisions.length - 1);
    }
    expect(revisions).toEqual(times(count, (at) => first + at));
  }

  longTest(
    "sees more keys expire together than the history holds, as long as it goes on reading",
    async () => {
      const { group, member, fill } = await setUp();
      await fill(300, "", 1000);
      const watch = await group.done(member.watch({ key: "k", end: "l" }));
      for (let count = 0; count < 3; count++) {
        await group.run(6000);
        await group.done(follow(watch, 100));
      }
    },
  );

  test("that is not read goes on from the history, or ends as compacted", async () => {
    const { group, member, fill } = await setUp();
    const watch = await group.done(member.watch({ key: "k", end: "l" }));
    await fill(40, "");
    await group.run(11_000);
    await group.done(follow(watch, 40));
    await fill(100, "");
    await group.run(11_000);
    await expect(group.done(watch.next())).rejects.toThrow("compacted");
  });

  longTest(
    "shares a budget with the others, which get it back when the watch is closed or read",
    async () => {
      const { group, member, fill } = await setUp(4 * mebi);
      const open = () => group.done(member.watch({ key: "k", end: "l" }));
      const burst = () => fill(300, new Uint8Array(1000));
      const [one, other] = [await open(), await open()];
      await burst();
      await expect(group.done(follow(one, 300))).rejects.toThrow("compacted");
      other.close();
      const last = await open();
      await burst();
      await group.done(follow(last, 300));
    },
  );

  test("that nobody reads makes room for one that is read, and then goes on from the history", async () => {
    const { group, member, far, fill } = await setUp(4 * mebi);
    const open = (end: string) => group.done(member.watch({ key: "k", end }));
    const unread = await Promise.all(times(40, (at) => open(`l${at}`)));
    const reading = follow(await open("l"), 20);
    const copy = await fill(1, "").then(() => spyOnCopies(far));
    onTestFinished(() => copy.mockRestore());
    await fill(19, new Uint8Array(5000));
    await group.done(reading);
    copy.mockClear();
    for (const watch of unread) await group.done(follow(watch, 20));
    expect(copy).toHaveBeenCalled();
  });

  longTest("ends as compacted if other readers leave no room for a large revision", async () => {
    const { group, member, fill } = await setUp(4 * mebi);
    await fill(1000, "");
    const open = (end: string) => group.done(member.watch({ key: "k", end }));
    /** The number of changes in the first batch that has any, or the code of the error. */
    const outcomeOf = async (watch: RawWatch): Promise<unknown> => {
      const batch = await watch.next().catch((error: unknown) => expected(error).code);
      return typeof batch === "string" ? batch : batch?.changes.length || outcomeOf(watch);
    };
    const different = await Promise.all(times(10, (at) => open(`l${at}`)));
    const outcomes = Promise.all([...different, await open("k00")].map(outcomeOf));
    await group.done(member.write({ kind: "delete", key: "k", end: "l" }));
    expect(new Set(await group.done(outcomes))).toEqual(new Set([1000, "compacted", 1]));
    for (const watch of different) watch.close();
    await fill(1000, "");
    const same = await Promise.all(times(10, () => open("l")));
    const shared = Promise.all(same.map(outcomeOf));
    await group.done(member.write({ kind: "delete", key: "k", end: "l" }));
    expect(await group.done(shared)).toEqual(times(10, () => 1000));
  });
});

longTest("locks and mirrors work while the budget of watches is exceeded", async () => {
  const { group, store, member, fill } = await setUp(4 * mebi);
  const open = (key: string, end: string) => group.done(member.watch({ key, end }));
  const nextChanges = async (watch: RawWatch): Promise<void> => {
    while ((await watch.next())?.changes.length === 0);
  };
  await fill(300, "1");
  const mirror = await group.done(store.mirror("k"));
  // Each of these readers keeps its batch, which cannot be evicted.
  const keepers = await Promise.all(times(10, (at) => open("b", `c${at}`)));
  const kept = Promise.all(keepers.map(nextChanges));
  await group.done(member.write({ kind: "put", key: "big", value: new Uint8Array(200_000) }));
  await group.done(kept);

  const held = await group.done(store.lock("job"));
  const waiting = store.lock("job");
  await group.run(100);
  await group.done(held.release());
  const { signal } = await group.done(waiting);
  await group.done(member.write({ kind: "put", key: "k0", value: "2" }));
  await group.run(100);
  expect([mirror.size, mirror.get("0")]).toEqual([300, 2]);

  // The mirror's watch ends as this one does, so the mirror loads its keys again.
  const refusal = nextChanges(await open("k", "l")).catch(expected);
  await group.run(100);
  await group.done(member.write({ kind: "delete", key: "k", end: "l" }));
  expect((await group.done(refusal))?.message).toMatch(/^compacted: the memory for watches/);
  await group.done(member.write({ kind: "put", key: "k1", value: "3" }));
  await group.run(100);
  expect([mirror.size, mirror.get("1"), signal.aborted]).toEqual([1, 3, false]);
});
