// @module-tag long
import { at, RaftError } from "@quorate/core";
import { CompactedError } from "@quorate/store";
import { expect, test, vi } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import type { Tenure } from "../src/locks/coordination.ts";
import { controllers, cutOff, group } from "./lock-group.ts";

/** Work that ends when the test says so. */
function works() {
  const runs: (Tenure & { who: string; end: () => void })[] = [];
  const by = (who: string) => (tenure: Tenure) =>
    new Promise<string>((resolve) => void runs.push({ ...tenure, who, end: () => resolve(who) }));
  return { runs, by, order: () => runs.map(({ who }) => who).join("") };
}

test.each([1, 3])(
  "a lock for %i lets callers in as they came, whatever the time of day",
  async (holders) => {
    const { members, a, b, c, done, keyCount } = await group();
    const { runs, by, order } = works();
    const calls = [];
    for (const [place, store] of [a, b, a, a, c, b, a, a].entries()) {
      vi.spyOn(members.clock, "wall").mockReturnValue(1e9 - place);
      calls.push(store.withLock("x", by(String(place)), { holders }));
      await members.run(100);
    }
    for (let count = holders; count <= 8; count++) {
      expect(runs).toHaveLength(count);
      at(runs, count - 1).end();
      await members.run(100);
    }
    for (const run of runs) run.end();
    await done(Promise.all(calls));
    expect(order()).toBe("01234567");
    expect(runs.slice(1).every((run, place) => run.fence > at(runs, place).fence)).toBe(true);
    expect(await keyCount()).toBe(0);
  },
);

test("take and release are two writes, and the lease goes when it is idle", async () => {
  const { members, a, done } = await group();
  await done(a.withLock("first", () => {}));
  const spies = (["write", "grant", "range", "watch"] as const).map((call) =>
    vi.spyOn(a.raw, call),
  );
  await done(a.withLock("second", () => {}));
  expect(spies.map((spy) => spy.mock.calls.length)).toEqual([2, 0, 0, 0]);
  await members.run(5100);
  expect(await done(a.raw.leases("", 10))).toEqual([]);
});

test("a lock makes no AbortSignal until its signal is read", async () => {
  const { a, done } = await group();
  await done(a.withLock("first", () => {}));
  const madeBefore = controllers.count;
  const tenure = await done(a.withLock("second", (held) => held));
  expect(controllers.count).toBe(madeBefore);
  expect(tenure.signal.reason).toMatchObject({ code: "aborted", reason: "it was released" });
  expect(controllers.count).toBe(madeBefore + 1);
});

test("a lock's signal is a property like any other", async () => {
  const { a, done } = await group();
  const lock = await done(a.lock("x"));
  const heir: unknown = Object.create(lock);
  expect(Object.keys(lock).toSorted()).toEqual(["fence", "key", "release", "signal"]);
  expect(new Proxy(lock, {}).signal).toBeInstanceOf(AbortSignal);
  expect({ ...lock }.signal).toBe(lock.signal);
  expect(heir).toHaveProperty("signal", lock.signal);
  const { signal } = new AbortController();
  expect(Object.assign(lock, { signal }).signal).toBe(signal);
});

test("work that has not read its signal loses the lock in a pause, before any timer", async () => {
  const { members, a, done } = await group();
  const holding = a.withLock("x", () => {
    vi.spyOn(members.clock, "wall").mockReturnValue(members.clock.wall() + 8200);
  });
  await expect(done(holding)).rejects.toThrow("was not renewed in time");
});

test("withLock says that nothing was applied only until its work has begun", async () => {
  const { members, a, b, done } = await group();
  const { runs, by } = works();
  const holding = a.withLock("x", by("a"));
  await members.until(() => runs.length === 1);
  const waiting = b.withLock("x", by("b"), { timeoutMs: 100 });
  await expect(done(waiting)).rejects.toMatchObject({
    code: "unavailable",
    outcome: "not-applied",
  });
  cutOff(a);
  await members.run(9000);
  at(runs, 0).end();
  await expect(done(holding)).rejects.toMatchObject({ code: "unavailable", outcome: "unknown" });
  await expect(holding).rejects.toBe(at(runs, 0).signal.reason);
});

test.for(["withLock", "lead"] as const)(
  "%s is not safe to repeat after a call in its work was refused",
  async (call) => {
    const { a, done } = await group();
    const failWith = (error: Error): Promise<unknown> =>
      done(
        a[call]("x", () => {
          throw error;
        }),
      );
    const [refusal, own] = [new CompactedError(7), new Error("a bug")];
    const { message, stack } = refusal;
    const failing = failWith(refusal);
    await expect(failing).rejects.toBeInstanceOf(CompactedError);
    await expect(failing).rejects.toMatchObject({
      outcome: "unknown",
      compactedRevision: 7,
      message,
      stack,
    });
    expect(refusal.outcome).toBe("not-applied");
    await expect(failWith(own)).rejects.toBe(own);

    class OutOfStock extends RaftError {
      readonly #item = "tea";
      get item(): string {
        return this.#item;
      }
    }
    const derived = new OutOfStock("precondition_failed", "none is left");
    await expect(failWith(derived)).rejects.toBe(derived);
    expect([derived.item, derived.outcome]).toEqual(["tea", "unknown"]);
    const frozen = Object.freeze(new OutOfStock("precondition_failed", "none is left"));
    await expect(failWith(frozen)).rejects.toMatchObject({ outcome: "unknown" });
  },
);

test("lead is not safe to repeat if it has led before its campaign is refused", async () => {
  const { members, a, done } = await group();
  const leading = a.lead("x", () => {
    vi.spyOn(members.clock, "wall").mockReturnValue(members.clock.wall() + 5000);
    vi.spyOn(a.raw, "grant").mockRejectedValue(new RaftError("permission_denied", ""));
  });
  await expect(done(leading)).rejects.toMatchObject({
    code: "permission_denied",
    outcome: "unknown",
  });
});

test("a release wakes one waiter of many", async () => {
  const { members, a, b, c, done } = await group();
  const lock = await done(a.lock("x"));
  for (let count = 0; count < sized(60, 1000); count++) void at([a, b, c], count % 3).lock("x");
  await members.run(500);
  const reads = [a, b, c].map(({ raw }) => vi.spyOn(raw, "range"));
  await done(lock.release());
  await members.run(50);
  expect(reads.flatMap((spy) => spy.mock.calls).length).toBeLessThanOrEqual(2);
});

test("tryLock takes only what is free, and names do not collide", async () => {
  const { a, b, done, keyCount } = await group();
  for (const name of ["x/y", "x%2Fy", "x/", "x"]) expect(await done(a.tryLock(name))).toBeDefined();
  expect(await done(b.tryLock("x"))).toBeUndefined();
  const take = () => done(b.tryLock("two", { holders: 2 })).then(Boolean);
  expect([await take(), await take(), await take()]).toEqual([true, true, false]);
  expect(await keyCount()).toBe(6);
});

test("a wait that ends says why, and lets nobody past the holder", async () => {
  const { members, a, b, c, done, keyCount } = await group();
  await done(a.lock("x"));
  await expect(done(a.lock("x", { timeoutMs: 200 }))).rejects.toThrow("not re-entrant");
  const aborter = new AbortController();
  const aborted = b.lock("x", { signal: aborter.signal, timeoutMs: Infinity });
  await members.run(100);
  const behind = c.lock("x", { timeoutMs: 500 });
  await members.run(100);
  aborter.abort();
  await expect(aborted).rejects.toMatchObject({ code: "aborted", outcome: "not-applied" });
  await expect(done(behind)).rejects.toThrow("which is held by");
  await members.run(100);
  expect(await keyCount()).toBe(1);
});

test("a wait that times out names the holder, and not the waiter ahead", async () => {
  const { members, a, b, c, done } = await group();
  await done(a.lock("x"));
  const { process, since = 0 } = at(at((await done(c.locks())).items, 0).holders, 0);
  void b.lock("x").catch(() => {});
  await members.run(5000);
  const time = new Date(since).toJSON().replace(/\.\d+/, "");
  await expect(done(c.lock("x", { timeoutMs: 500 }))).rejects.toMatchObject({
    code: "unavailable",
    outcome: "not-applied",
    reason:
      `waited 500 ms for the lock "x", which is held by "${String(process)}" since ${time}: ` +
      "try again, or raise timeoutMs",
  });
  const aborter = new AbortController();
  const waiting = c.lock("x", { signal: aborter.signal });
  await members.run(100);
  aborter.abort(new DOMException("late", "TimeoutError"));
  await expect(done(waiting)).rejects.toThrow(/^aborted: .* which is held by "p\d:7" since/);
});

test("a holder of 0.2.0 is named by its lease, and a foreign one by its key", async () => {
  const { a, b, done } = await group();
  const { id } = await done(a.lease({ ttlMs: 60_000 }));
  const asked = Date.UTC(2030, 0, 2).toString(36).padStart(9, "0");
  await done(a.put(`_quorate/locks/old/${asked}-${id}-000000001`, null, { lease: id }));
  await done(a.put("_quorate/locks/odd/key", 1));
  await expect(done(b.lock("old", { timeoutMs: 500 }))).rejects.toThrow(
    `held by an unnamed process with the lease ${id} since 2030-01-02T00:00:00Z`,
  );
  await expect(done(b.lock("odd", { timeoutMs: 500 }))).rejects.toThrow(
    'held by the key "_quorate/locks/odd/key", which no lock has written',
  );
});

test("a group that does not name the holder delays the calls by a tenth, and is asked once", async () => {
  const { members, a, b, done } = await group();
  await done(a.lock("x"));
  const startMs = members.clock.now();
  const waits = Promise.allSettled([1, 2, 3].map(() => b.lock("x", { timeoutMs: 1000 })));
  await members.run(500);
  const range = vi.spyOn(b.raw, "range").mockReturnValue(new Promise(() => {}));
  const reason = {
    code: "unavailable",
    message: expect.stringContaining("somebody else holds") as string,
  };
  expect(await done(waits)).toMatchObject([{ reason }, { reason }, { reason }]);
  expect(members.clock.now() - startMs).toBeLessThanOrEqual(1100);
  expect(range.mock.calls.filter(([{ descending }]) => descending !== true)).toHaveLength(1);
});

test.each(["early", "late"])(
  "a put without an answer that lands %s leaves no key",
  async (when) => {
    const { a, done, keyCount } = await group();
    const other = await done(a.lock("other"));
    const write = vi.spyOn(a.raw, "write").mockImplementationOnce(async (operation) => {
      if (when === "early") await a.raw.write(operation);
      throw new RaftError("deadline_exceeded", "");
    });
    await done(a.withLock("x", () => {}));
    await done(a.raw.write(at(write.mock.calls, 0)[0]));
    expect([await keyCount(), other.signal.aborted]).toEqual([1, false]);
  },
);

test.each(["now", "wall"] as const)(
  "a pause that %s shows aborts before any timer",
  async (time) => {
    const { members, a, done } = await group();
    const { signal } = await done(a.lock("x"));
    const later = members.clock[time]() + 8200;
    expect(signal.aborted).toBe(false);
    vi.spyOn(members.clock, time).mockReturnValue(later);
    expect(signal.aborted).toBe(true);
  },
);

test("a release aborts first, and goes on after it has returned", async () => {
  const { a, b, done } = await group();
  const lock = await done(a.lock("x"));
  const write = vi.spyOn(a.raw, "write").mockRejectedValue(new RaftError("deadline_exceeded", ""));
  const releasing = lock.release();
  expect(lock.signal.aborted).toBe(true);
  await done(releasing);
  write.mockRestore();
  await done(b.lock("x", { timeoutMs: 1000 }));
});

test("a waiter outlasts the loss of its lease, and a compacted watch", async () => {
  const { members, a, b, done } = await group();
  const lock = await done(a.lock("x"));
  const heal = cutOff(b);
  vi.spyOn(b.raw, "watch").mockRejectedValueOnce(new RaftError("compacted", ""));
  const waiting = b.lock("x", { ttlMs: 500 });
  await members.run(1500);
  heal();
  await members.run(1000);
  await done(lock.release());
  expect((await done(waiting)).signal.aborted).toBe(false);
});

test("when all keys are deleted by hand, the holder is told and waiters queue again", async () => {
  const { members, a, c, done, keyCount } = await group();
  const { runs, by } = works();
  const holding = a.withLock("x", by("a"));
  const waiting = a.lock("x");
  await members.run(300);
  await done(c.delete({ prefix: "_quorate/" }));
  await done(waiting);
  at(runs, 0).end();
  await expect(done(holding)).rejects.toThrow("was deleted");
  expect(await keyCount()).toBe(1);
});

test("close aborts holders and waiters, and hands the lead over when the work has ended", async () => {
  const { members, a, b, done, keyCount } = await group();
  const { runs, by, order } = works();
  const lock = await done(a.lock("x"));
  const [waiting, leading] = [a.lock("x"), a.lead("x", by("a"))];
  await members.run(100);
  void b.lead("x", by("b"));
  void a.close();
  await expect(waiting).rejects.toMatchObject({ code: "closed" });
  await members.run(2000);
  expect([order(), lock.signal.aborted, at(runs, 0).signal.aborted]).toEqual(["a", true, true]);
  at(runs, 0).end();
  await members.run(100);
  expect([order(), await leading, await keyCount()]).toEqual(["ab", undefined, 0]);
  await expect(a.lock("x")).rejects.toMatchObject({ code: "closed" });
});

test("lead campaigns again after a loss, but not before its work has ended", async () => {
  const { members, a, done } = await group();
  const { runs, by, order } = works();
  const heal = cutOff(a);
  const leading = a.lead("x", by("a"), { ttlMs: 800 });
  await members.run(1000);
  heal();
  await members.run(1000);
  expect([order(), at(runs, 0).signal.aborted]).toEqual(["a", true]);
  at(runs, 0).end();
  await members.run(200);
  at(runs, 1).end();
  expect(await done(leading)).toBe("a");
  await expect(done(a.lead("x", () => Promise.reject(new Error("mine"))))).rejects.toThrow("mine");
});

test("lead goes straight to the highest priority", async () => {
  const { members, a, b, c } = await group();
  const { runs, by, order } = works();
  for (const [priority, store] of [a, b, c].entries()) {
    void store.lead("x", by(String(priority)), { priority });
    await members.run(200);
  }
  expect([order(), at(runs, 0).signal.aborted]).toEqual(["0", true]);
  for (const place of [0, 1]) {
    at(runs, place).end();
    await members.run(300);
  }
  expect(order()).toBe("021");
});

test("members follows who joins, drops out, comes back and leaves", async () => {
  const { members, a, b, c, done } = await group();
  const lists = c.members("api").watch()[Symbol.asyncIterator]();
  expect((await done(lists.next())).value).toEqual([]);
  const me = await done(a.join("api", { port: 1 }));
  await done(b.join("api/other"));
  const listed = [{ id: me.id, value: { port: 1 } }];
  expect((await done(lists.next())).value).toEqual(listed);
  await done(c.raw.revoke(at(await done(c.raw.leases("", 2)), 0)));
  await done(c.delete({ prefix: "_quorate/" }));
  await members.run(500);
  expect(await done(c.members("api"))).toEqual(listed);
  expect(await done(c.members("api/other"))).toHaveLength(1);
  await done(me.leave());
  expect((await done(lists.next())).value).toEqual([]);
  const last = lists.next();
  await done(c.close());
  expect((await last).done).toBe(true);
});

test("wrong arguments are refused", async () => {
  const { a, done } = await group();
  const calls = [
    ["lock"],
    ["lock", "x".repeat(257)],
    ["lock", "x", String],
    ["lock", "x", { ttl: 1000 }],
    ["lock", "x", { ttlMs: 10 }],
    ["lock", "x", { ttlMs: 1e15 }],
    ["lock", "x", { holders: 0 }],
    ["tryLock", "x", { timeoutMs: -1 }],
    ["withLock", "x", {}],
    ["lead", "x"],
    ["lead", "x", String, { signal: {} }],
    ["join", "x", 1n],
    ["members", ""],
  ] as const;
  for (const [name, ...given] of calls) {
    const call = Promise.resolve<unknown>(Reflect.apply(a[name], a, given));
    await expect(done(call)).rejects.toMatchObject({ code: "invalid_argument" });
  }
});
