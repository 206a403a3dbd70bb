import { AsyncLocalStorage } from "node:async_hooks";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Members } from "../../store/test/members.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOfMember } from "./member-store.ts";

async function group(options?: Parameters<typeof Members.ready>[0]) {
  const members = await Members.ready(options);
  const [a, b, c] = members.all.map((member) => storeOfMember(members, member)) as [
    Store,
    Store,
    Store,
  ];
  await members.done(Promise.all([a, b, c].map((store) => store.put("opens its session", 1))));
  const index = (): number => members.leader.replica.status().commitIndex;
  const times = <T>(count: number, call: (store: Store, at: number) => Promise<T>): Promise<T[]> =>
    members.done(Promise.all(upTo(count).map((at) => call([a, b, c][at % 3] ?? a, at))));
  return { members, a, b, c, index, times };
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);
const sorted = (numbers: number[]): number[] => numbers.toSorted((one, other) => one - other);
const next = (n = 0): number => n + 1;
const limit = { limit: 5, windowMs: 60_000 };

test("the increments and puts of a member share an entry", async () => {
  const { times, index } = await group();
  const before = index();
  const sums = await times(300, async (store, at) => {
    const [, sum] = await Promise.all([store.put("p", at), store.increment("n")]);
    return sum;
  });
  expect(sorted(sums)).toEqual(upTo(300));
  expect(index() - before).toBeLessThan(6);
});

longTest("the time of a counter runs from its first increment, also through restarts", async () => {
  const { members, a, b } = await group();
  await members.done(a.increment("n", 1, { ttlMs: 20_000 }));
  await members.run(12_000);
  expect(await members.done(b.increment("n", 1, { ttlMs: 20_000 }))).toBe(2);
  const endMs = members.clock.now() + 8000;
  for (const id of [1, 2, 3]) await members.start(id);
  await members.run(endMs - 500 - members.clock.now());
  const store = storeOfMember(members, members.leader);
  expect(await members.done(store.get("n"))).toMatchObject({ value: 2 });
  await members.run(1000);
  expect(await members.done(store.increment("n"))).toBe(1);
});

test("a program that only increments and ends sees its counter expire", async () => {
  const members = new Members(undefined, [1]);
  const sums = [];
  for (const pauseMs of [4000, 8000, 0]) {
    const store = storeOfMember(members, await members.start(1));
    sums.push(await members.done(store.increment("n", 1, { ttlMs: 10_000 })));
    await members.done(store.close());
    await members.run(pauseMs);
  }
  expect(sums).toEqual([1, 2, 1]);
});

test("a group in format 2 refuses increments, and takes updates one by one", async () => {
  const { members, a } = await group({ formatMax: 2 });
  await expect(members.done(a.increment("n"))).rejects.toThrow(
    /needs format 3.*upgrade all members/,
  );
  const all = await members.done(Promise.all(upTo(5).map(() => a.update("n", next))));
  expect(all.map(({ value }) => value)).toEqual(upTo(5));
});

test("a store remembers a refused series, and calls the first function only once", async () => {
  const { members, a } = await group({ formatMax: 2 });
  const [first, second] = [vi.fn<typeof next>(next), vi.fn<typeof next>(next)];
  for (const key of ["m", "m", "n"]) {
    await members.done(Promise.all([a.update(key, first), a.update(key, second)]));
  }
  expect([first.mock.calls.length, second.mock.calls.length]).toEqual([3, 4]);
});

test("a member that has yet to hear of format 3 does not refuse an increment", async () => {
  const { members } = await group({ formatMax: 2 });
  for (const id of [1, 2, 3]) await members.start(id);
  await members.until(() => members.all.every(({ store }) => store.machine.format >= 3));
  const one = await members.start(members.followers[0].id);
  expect(one.store.machine.format).toBe(2);
  expect(await members.done(storeOfMember(members, one).increment("n"))).toBe(1);
});

longTest("three members allow one limit, and all say when its window ends", async () => {
  const { members, a, b, times, index } = await group();
  await members.done(a.rateLimit("ip", limit));
  await members.run(45_000);
  const answers = await times(30, (store) => store.rateLimit("ip", limit));
  expect(answers.filter(({ allowed }) => allowed)).toHaveLength(4);
  for (const { resetMs } of answers) expect(Math.round(resetMs / 1000)).toBe(15);

  const before = index();
  const flood = await times(300, (store) => store.rateLimit("ip", limit));
  expect([flood.some(({ allowed }) => allowed), index()]).toEqual([false, before]);

  const { retryAfterMs } = await members.done(b.rateLimit("ip", limit));
  const waited = new Promise<void>(
    (resolve) => void members.clock.setTimer(retryAfterMs - 2, resolve),
  );
  const again = await members.done(waited.then(() => b.rateLimit("ip", limit)));
  expect(again).toMatchObject({ allowed: true, remaining: 4 });
});

longTest(
  "600 updates on three members take few entries, and each has its own revision",
  async () => {
    const { members, a, times, index } = await group();
    const watch = a.watch("n");
    const before = index();
    const all = await times(600, (store) => store.update("n", next));
    expect(index() - before).toBeLessThan(30);
    const changes = [];
    while (changes.length < 600) changes.push((await members.done(watch.next())).value);
    expect(changes).toMatchObject(all.toSorted((one, other) => one.value - other.value));
    expect(all.map(({ value }) => value)).toEqual(all.map(({ version }) => version));
  },
);

test("updates that share a write are each called once, in their own context, and fail alone", async () => {
  const { members, a } = await group();
  const context = new AsyncLocalStorage<number>();
  // Until it is disabled, a storage slows down every promise of the process.
  onTestFinished(() => context.disable());
  const seen: [number | undefined, unknown][] = [];
  const large = "x".repeat(300_000);
  const changes: ((value: unknown) => unknown)[] = [
    () => 1,
    () => {
      throw new RangeError("sold out");
    },
    () => undefined,
    () => 2,
    () => Promise.resolve(3),
    () => large,
    () => 4,
  ];
  const calls = changes.map((change, at) =>
    context.run(at, () =>
      a.update("n", (value) => {
        seen.push([context.getStore(), value === large ? "large" : value]);
        return change(value);
      }),
    ),
  );
  const ends = await members.done(Promise.allSettled(calls));
  expect(seen).toEqual([...[undefined, 1, 1, 1, 2, 3, "large"].entries()]);
  expect(ends.map((end) => (end.status === "fulfilled" ? end.value.version : 0))).toEqual([
    1, 0, 0, 2, 3, 4, 5,
  ]);
});

test("an async function gets only a value that is written", async () => {
  const { members, a } = await group();
  const first = a.update("n", next);
  const second = a.update<unknown>("n", async (n) => [n, (await a.get("n"))?.value]);
  await members.done(first);
  expect((await members.done(second)).value).toEqual([1, 1]);
});

test("functions that return promises without being async get only written values", async () => {
  const { members } = await group();
  const a = storeOfMember(members, members.leader);
  const seen: unknown[] = [];
  const change = (n = 0): Promise<number> => {
    seen.push(
      n,
      a.get("n", { consistency: "local" }).then((entry) => entry?.value ?? 0),
    );
    return Promise.resolve(n + 1);
  };
  await members.done(Promise.all(upTo(3).map(() => a.update("n", change))));
  expect(await Promise.all(seen)).toEqual([0, 0, 1, 1, 2, 2]);
});

test("each write of updates follows a read, which gives other stores their turn", async () => {
  const { members, a } = await group();
  const [range, write] = [vi.spyOn(a.raw, "range"), vi.spyOn(a.raw, "write")];
  const change = vi.fn<() => string>(() => "x".repeat(140_000));
  await members.done(Promise.all(upTo(3).map(() => a.update("n", change))));
  expect([range, write, change].map(({ mock }) => mock.calls.length)).toEqual([3, 3, 3]);
});

test("an update that its own function aborts writes nothing, also behind another", async () => {
  const { members, a } = await group();
  const aborter = new AbortController();
  const abort = (): number => {
    aborter.abort();
    return 100;
  };
  const calls = [
    a.update("n", next),
    a.update("n", abort, { signal: aborter.signal }),
    a.update("n", next),
  ];
  expect(await members.done(Promise.allSettled(calls))).toMatchObject([
    { value: { value: 1 } },
    { reason: { code: "aborted", outcome: "not-applied" } },
    { value: { value: 2 } },
  ]);
});

test("an update is not refused for a value that was never written", async () => {
  const { members, a, b } = await group();
  const first = a.update<number>("stock", async (n = 1) => {
    if (n === 1) await b.put("stock", 5);
    return n - 1;
  });
  const second = a.update<number>("stock", (n = 1) => {
    if (n === 0) throw new RangeError("sold out");
    return n - 1;
  });
  expect(await members.done(Promise.all([first, second]))).toMatchObject([
    { value: 4 },
    { value: 3 },
  ]);
});

test("an abort during a shared write ends that update alone, with an unknown outcome", async () => {
  const { members, a } = await group();
  const aborter = new AbortController();
  const write = a.raw.write.bind(a.raw);
  vi.spyOn(a.raw, "write").mockImplementation((...given) => {
    aborter.abort();
    return write(...given);
  });
  const calls = [a.update("n", next, { signal: aborter.signal }), a.update("n", next)];
  expect(await members.done(Promise.allSettled(calls))).toMatchObject([
    { reason: { code: "aborted", outcome: "unknown" } },
    { value: { value: 2 } },
  ]);
});

test("each update with ttlMs gives the key its whole time again, and one without keeps it", async () => {
  const { members, a } = await group();
  const options = { ttlMs: 3000 };
  await members.done(a.update("n", next, options));
  await members.run(2000);
  const calls = [a.update("n", next, options), a.update("n", next, options), a.update("n", next)];
  const all = await members.done(Promise.all(calls));
  await members.run(2500);
  expect(await members.done(a.get("n"))).toEqual(all[2]);
  await members.run(1000);
  expect(await members.done(a.get("n"))).toBeUndefined();
});
