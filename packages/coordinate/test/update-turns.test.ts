import { ignoreError, RaftError } from "@quorate/core";
import { bareTurnRequest } from "@quorate/store";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Members } from "../../store/test/members.ts";
import { ann, rulesFor } from "../../store/test/users.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOfMember } from "./member-store.ts";

const next = (n = 0): number => n + 1;
const never = (): Promise<never> => new Promise(() => {});
const refuse = (): never => {
  throw new RangeError("sold out");
};

async function group() {
  const members = await Members.ready();
  const { clock, leader, followers } = members;
  const [a, b] = [storeOfMember(members, leader), storeOfMember(members, followers[0])];
  const sleep = (ms: number) => new Promise<void>((resolve) => void clock.setTimer(ms, resolve));
  /** Gives a turn to an update that never uses it. */
  const occupy = (turnMs: number, key = "n") =>
    members.done(a.raw.write(bareTurnRequest({ key, id: 7, turnMs })));
  /** Changes keys while updates wait, so that their functions run again in their turns. */
  const changeMeanwhile = async (...keys: string[]): Promise<void> => {
    await members.settle();
    for (const key of keys) await members.done(a.put(key, 0));
  };
  const msOf = async (call: Promise<unknown>): Promise<number> => {
    const startMs = clock.now();
    const timing = call.then(() => clock.now() - startMs);
    let isOver = false;
    void Promise.allSettled([timing]).then(() => (isOver = true));
    await members.until(() => isOver, 10);
    return timing;
  };
  /** Updates the key at the leader every 50 ms, until `call` has settled. Resolves with the longest wait. */
  const competeWith = async (call: Promise<unknown>): Promise<number> => {
    const race = { isOver: false, waitMs: 0 };
    void Promise.allSettled([call]).then(() => (race.isOver = true));
    while (!race.isOver) {
      race.waitMs = Math.max(race.waitMs, await msOf(a.update("n", next)));
      await members.run(50);
    }
    return race.waitMs;
  };
  const slowly =
    (ms: number) =>
    (n = 0) =>
      sleep(ms).then(() => n + 1);
  return { members, a, b, occupy, changeMeanwhile, msOf, competeWith, slowly };
}

test("an update without contention makes one plain read and one plain write", async () => {
  const { members, b } = await group();
  const [range, write] = [vi.spyOn(b.raw, "range"), vi.spyOn(b.raw, "write")];
  await members.done(b.update("n", next));
  expect(range.mock.calls).toEqual([[{ key: "n" }, {}]]);
  expect(write.mock.calls).toMatchObject([[{ comparisons: [{ target: "modRevision" }] }, {}]]);
});

longTest(
  "a user with rights to one key stops a winner that meets no conflict, and leaves no trace",
  async () => {
    const { members, a, msOf, competeWith, slowly } = await group();
    for (const change of rulesFor({ key: "n", may: "both" })) {
      await members.done(members.leader.store.administer(change));
    }
    const { revision } = await members.done(a.put("n", 0));
    const user = storeOfMember(members, { id: 9, store: members.followers[1].store.as(ann) });
    const change = vi.fn<(n?: number) => Promise<number>>(slowly(400));
    const slow = user.update("n", change, { timeoutMs: 3000 });
    expect(await competeWith(slow)).toBeLessThanOrEqual(400);
    await slow;
    expect(change).toHaveBeenCalledTimes(3);
    expect(await msOf(a.update("n", next))).toBe(0);
    const count = Number((await members.done(a.get("n")))?.value);
    expect(members.leader.store.status()).toMatchObject({
      revision: revision + count,
      keyCount: 1,
      leaseCount: 0,
    });
  },
);

longTest("a function that takes more than a second holds nobody up", async () => {
  const { b, competeWith, slowly } = await group();
  const slow = b.update("n", slowly(1100), { timeoutMs: 4000 });
  expect(await competeWith(slow)).toBe(0);
  await expect(slow).rejects.toMatchObject({ code: "unavailable", outcome: "not-applied" });
});

test.for([
  ["throws", refuse, 100],
  ["hangs", never, 350],
] as const)("a function that %s in its turn loses that turn", async ([, fail, waitMs]) => {
  const { a, b, occupy, changeMeanwhile, msOf } = await group();
  await occupy(100);
  b.update("n", vi.fn<() => unknown>(fail).mockReturnValueOnce(1)).catch(ignoreError);
  await changeMeanwhile("n");
  expect(await msOf(a.update("n", next))).toBe(waitMs);
});

test("only updates that have something to write wait for a turn", async () => {
  const { b, occupy, msOf } = await group();
  await occupy(1500);
  const refused = b.update("n", refuse).catch(String);
  const others = [b.put("n", 1), b.get("n"), b.increment("n"), b.update("m", next)];
  expect(await msOf(Promise.all([refused, ...others]))).toBe(0);
  expect(await msOf(b.update("n", next))).toBe(1500);
});

test("a function is not called again if the key has not changed during the wait", async () => {
  const { b, occupy, msOf, slowly } = await group();
  await occupy(50);
  expect(await msOf(b.update("n", slowly(400), { timeoutMs: 700 }))).toBe(400);
});

test("an update without time to wait writes out of turn, and others keep their places", async () => {
  const { a, b, occupy, msOf } = await group();
  await occupy(500);
  expect(await msOf(b.update("n", next, { timeoutMs: 100 }))).toBe(50);
  expect(await msOf(a.update("n", next))).toBe(450);
});

test("an update that overruns its turn and loses waits behind the others", async () => {
  const { members, b, occupy, changeMeanwhile, msOf, slowly } = await group();
  await occupy(100);
  let runCount = 0;
  const updating = b.update<number>("n", (n) => (++runCount === 2 ? slowly(400)(n) : next(n)));
  await changeMeanwhile("n");
  await members.run(400, 10);
  await occupy(1000);
  await changeMeanwhile("n");
  expect(await msOf(updating)).toBe(1000);
});

test("a member that restarts does not revive the turns in its log", async () => {
  const { members, occupy, msOf } = await group();
  await occupy(2000);
  await members.run(3000);
  const restarted = storeOfMember(members, await members.start(members.followers[1].id));
  await members.done(restarted.get("n"));
  expect(await msOf(restarted.update("n", next))).toBe(0);
});

test("a wait that is aborted gives up its place", async () => {
  const { members, a, b, occupy, msOf } = await group();
  await occupy(500);
  const aborter = new AbortController();
  const options = { signal: aborter.signal };
  const failure = b.update("n", next, options).catch((error: unknown) => error);
  await members.run(100, 10);
  aborter.abort();
  expect(await failure).toMatchObject({ code: "aborted", outcome: "not-applied" });
  expect(await msOf(a.update("n", next))).toBe(400);
});

test("closing a store ends its wait for a turn, and gives up its place", async () => {
  const { members, a, b, occupy, msOf } = await group();
  await occupy(2000);
  const failure = b.update("n", next).catch((error: unknown) => error);
  await members.settle();
  await members.done(b.close());
  expect(await failure).toMatchObject({ code: "closed", outcome: "not-applied" });
  expect(await msOf(a.update("n", next))).toBe(2000);
});

test("an update whose request for a turn fails writes without one", async () => {
  const { b, occupy, msOf } = await group();
  await occupy(500);
  vi.spyOn(b.raw, "write").mockRejectedValueOnce(new RaftError("deadline_exceeded", "lost"));
  expect(await msOf(b.update("n", next))).toBe(0);
});

test("an update that loses its turn's write to a put tries again without another read", async () => {
  const { a, b, occupy, changeMeanwhile, msOf } = await group();
  await occupy(100);
  const range = vi.spyOn(b.raw, "range");
  let runCount = 0;
  const updating = b.update<number>("n", async (n) => {
    if (++runCount === 2) await a.put("n", 10);
    return next(n);
  });
  await changeMeanwhile("n");
  await msOf(updating);
  expect([(await updating).value, range.mock.calls.length]).toEqual([11, 2]);
});

test("nested updates that wait for each other's turns both end", async () => {
  const { members, a, b, occupy, changeMeanwhile, msOf } = await group();
  for (const key of ["m", "n"]) await occupy(100, key);
  const nest = (store: Store, outer: string, inner: string) => {
    let runCount = 0;
    return store.update<number>(outer, async (n) => {
      if (++runCount === 2) await store.update(inner, next);
      return next(n);
    });
  };
  const both = Promise.all([nest(a, "m", "n"), nest(b, "n", "m")]);
  await changeMeanwhile("m", "n");
  expect(await msOf(both)).toBe(350);
  expect(await members.done(Promise.all([a.get("m"), a.get("n")]))).toMatchObject([
    { value: 2 },
    { value: 2 },
  ]);
});

test("through a member that keeps no queue, an update pauses between its attempts", async () => {
  const { a, b, msOf } = await group();
  const range = b.raw.range.bind(b.raw);
  vi.spyOn(b.raw, "range").mockImplementation(async (request) => {
    const { entries, more, count, revision } = await range(request);
    return { entries, more, count, revision };
  });
  const updating = b.update<number>("n", async (n = 0) => {
    if (n < 6) await a.put("n", n + 1);
    return 10 * n;
  });
  expect(await msOf(updating)).toBeGreaterThan(0);
  expect(await updating).toMatchObject({ value: 60 });
});
