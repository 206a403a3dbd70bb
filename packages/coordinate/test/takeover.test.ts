import { at, RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Holders } from "./holders.ts";

test.each([undefined, 60_000])(
  "a dead leader and dead candidates with ttlMs %s are passed at once",
  async (ttlMs) => {
    const holders = await Holders.ready();
    const { members } = holders;
    const all = Array.from({ length: 4 }, () => holders.start());
    for (const [place, one] of all.entries()) {
      void one.lead("x", holders.work(String(place)), { ttlMs });
      await members.run(100);
    }
    await members.run(500);
    expect(holders.order).toBe("0");
    for (const one of all.slice(0, 3)) one.kill();
    await members.run(150);
    expect(holders.order).toBe("03");
  },
);

test("a death on another machine takes the lease, and costs no looking meanwhile", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const [a, b] = [holders.start("there"), holders.start()];
  void a.lead("x", holders.work("a"));
  await members.run(100);
  void b.lead("x", holders.work("b"));
  await members.run(200);
  const { lookCount } = b;
  a.kill();
  await members.run(4000);
  expect([holders.order, b.lookCount]).toEqual(["a", lookCount]);
  await members.run(1500);
  expect(holders.order).toBe("ab");
});

test("a neighbour of the dead holder frees the lock for those ahead of itself", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const [a, b, c] = [holders.start(), holders.start("there"), holders.start()];
  for (const [who, one] of Object.entries({ a, b, c })) {
    void one.withLock("x", holders.work(who));
    await members.run(100);
  }
  a.kill();
  await members.run(150);
  expect(holders.order).toBe("ab");
});

test.each([1, 2])(
  "tryLock for %i takes what the dead hold, unless they gave a ttlMs",
  async (count) => {
    const holders = await Holders.ready();
    const { members } = holders;
    const [a, b] = [holders.start(), holders.start()];
    const take = (name: string): Promise<boolean> =>
      members.done(b.tryLock(name, { holders: count })).then(Boolean);
    for (let taken = 0; taken < count; taken++) {
      await members.done(a.lock("default", { holders: count }));
      await members.done(a.lock("explicit", { holders: count, ttlMs: 10_000 }));
    }
    expect(await take("default")).toBe(false);
    a.kill();
    expect([await take("default"), await take("explicit")]).toEqual([true, false]);
  },
);

test("the dead leave the list of members, unless they gave a ttlMs", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const [a, b] = [holders.start(), holders.start()];
  await members.done(a.join("api", "default"));
  await members.done(a.join("api", "explicit", { ttlMs: 5000 }));
  const lists = b.members("api").watch()[Symbol.asyncIterator]();
  expect((await members.done(lists.next())).value).toHaveLength(2);
  const next = lists.next();
  await members.run(200);
  a.kill();
  const diedMs = members.clock.now();
  expect(await members.done(b.members("api"))).toMatchObject([{ value: "explicit" }]);
  expect((await members.done(next)).value).toMatchObject([{ value: "explicit" }]);
  expect(members.clock.now() - diedMs).toBeLessThan(150);
  expect(await members.done(b.count("_quorate/"))).toBe(2);
});

test("a process that joins clears its predecessor for other machines, and leaves no key", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const [a, b, c] = [holders.start(), holders.start(), holders.start("there")];
  await members.done(a.join("api", "old"));
  a.kill();
  const me = await members.done(b.join("api", "new"));
  await members.run(100);
  expect(await members.done(c.members("api"))).toMatchObject([{ value: "new" }]);
  await members.done(me.leave());
  expect(await members.done(c.count("_quorate/"))).toBe(0);
});

test.for([5, 50])(
  "%i joins of a list read it once, and clear it even if the first leaves",
  async (count) => {
    const holders = await Holders.ready();
    const { members } = holders;
    const [a, b, c] = [holders.start(), holders.start(), holders.start("there")];
    await members.done(a.join("api", "old"));
    a.kill();
    const scan = vi.spyOn(b.raw, "scan");
    await members.done(b.join("api").then((first) => first.leave()));
    for (let joined = 0; joined < count; joined++) await members.done(b.join("api"));
    expect(scan).toHaveBeenCalledTimes(1);
    expect(await members.done(c.members("api"))).toHaveLength(count);
    await members.done(b.join("other"));
    await members.run(5100);
    await members.done(b.join("api"));
    expect(scan).toHaveBeenCalledTimes(3);
  },
);

test("a user who may not name its process can still join and leave", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const a = holders.start();
  const write = a.raw.write.bind(a.raw);
  vi.spyOn(a.raw, "write").mockImplementation(async (operation, options) => {
    if (!JSON.stringify(operation).includes("_quorate/processes/")) {
      return write(operation, options);
    }
    throw new RaftError("permission_denied", "");
  });
  const me = await members.done(a.join("api"));
  expect(await members.done(a.members("api"))).toHaveLength(1);
  await members.done(me.leave());
  expect(await members.done(a.count("_quorate/"))).toBe(0);
});

test("a member that is back clears what its earlier run held, without being asked", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const [a, b] = [holders.start("there"), holders.start()];
  void a.lead("x", holders.work("a"));
  await members.done(Promise.all([a.lock("x"), a.lock("kept", { ttlMs: 9000 }), a.join("api")]));
  void b.lead("x", holders.work("b"));
  await members.run(200);
  a.kill();
  holders.start("elsewhere", true);
  await members.run(150);
  const keys = (await members.done(b.list("_quorate/").toArray())).map(({ key }) =>
    key.split("/", 3).join("/"),
  );
  expect([holders.order, keys]).toEqual(["ab", ["_quorate/leaders/x", "_quorate/locks/kept"]]);
});

test("a dead candidate with a higher priority deposes nobody", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const [a, b, c] = [holders.start("there"), holders.start(), holders.start()];
  const ending = new AbortController();
  void a.lead("x", holders.work("a"), { priority: 1, signal: ending.signal });
  await members.run(100);
  void b.lead("x", holders.work("b"));
  await members.run(100);
  void c.lead("x", holders.work("c"), { priority: 1 });
  await members.run(100);
  ending.abort();
  c.kill();
  await members.run(200);
  const [entry] = await members.done(b.list("_quorate/leaders/").toArray());
  expect([holders.order, entry?.key]).toEqual(["ab", at(holders.runs, 1).key]);
  expect(at(holders.runs, 1).fence).toBe(at(holders.runs, 0).fence + 1);
});

longTest(
  "a crash loop with a higher priority soon interrupts no more, and a healthy one leads",
  async () => {
    const holders = await Holders.ready();
    const { members } = holders;
    const a = holders.start();
    void a.lead("x", holders.work("a"));
    await members.run(100);
    for (let count = 0; count < 5; count++) {
      const crashing = holders.start();
      void crashing.lead("x", holders.work("!"), { priority: 1 });
      await members.run(1500);
      crashing.kill();
      await members.run(200);
    }
    expect(holders.order).toBe("a!a!a");
    expect(a.warnings).toEqual([expect.stringContaining("with a higher priority keep asking")]);
    void holders.start().lead("x", holders.work("b"), { priority: 1 });
    await members.until(() => holders.order.endsWith("b"));
  },
);
