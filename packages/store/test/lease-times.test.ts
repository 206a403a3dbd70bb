// @module-tag long
import type { NodeId } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { describe, expect, test } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import type { RawStore } from "../src/model/raw-store.ts";
import { Members, type Running } from "./members.ts";

const lease = "00000000000000aa";
const hourMs = 3_600_000;
const ids = [1, 2, 3];

type Kind = "held" | "unheld" | "implicit";

/** How the members come back. */
interface Return {
  /** Which boot of their machines this is; undefined if they cannot tell. */
  readonly boot?: number;
  /** How far each one's time of day is ahead. */
  readonly aheadMs?: readonly number[];
}

/** A group with one key on one lease. */
class Leased {
  readonly group = new Members();
  grantedAt = 0;
  id = lease;

  static async for(ttlMs: number, kind: Kind, how: Return = {}): Promise<Leased> {
    const leased = new Leased();
    const { group } = leased;
    for (const id of ids) await leased.start(id, how);
    await group.run(2000);
    await leased.put(group.followers[0].store, ttlMs, kind);
    // The leader dates the keys of other members a moment later.
    if (kind === "implicit") await group.run(300);
    return leased;
  }

  async put(store: RawStore, ttlMs: number, kind: Kind): Promise<void> {
    const { group } = this;
    this.grantedAt = group.clock.now();
    if (kind !== "implicit") {
      await group.done(store.grant(lease, ttlMs, { isHeld: kind === "held" }));
    }
    const timing = kind === "implicit" ? { ttlMs } : { lease };
    const { result } = await group.done(
      store.write({ kind: "put", key: "a", value: "", ...timing }),
    );
    this.id = (result.kind === "put" ? result.lease : undefined) ?? lease;
  }

  async start(id: NodeId, { boot, aheadMs = [] }: Return): Promise<void> {
    const real = this.group.clock;
    const clock: Clock = {
      now: () => real.now(),
      wall: () => real.wall() + (aheadMs[id - 1] ?? 0),
      setTimer: (ms, callback) => real.setTimer(ms, callback),
      defer: (callback) => real.defer(callback),
    };
    const uptime = boot === undefined ? undefined : { boot, ms: () => real.now() + boot * hourMs };
    await this.group.start(id, { clock, uptime });
  }

  /** Stops all members for `ms`. Returns whether the key is there afterwards. */
  async outage(ms: number, how: Return = {}): Promise<boolean> {
    const { group } = this;
    await group.done(Promise.all(group.all.map(({ replica }) => replica.close())));
    group.clock.advance(ms);
    for (const id of ids) await this.start(id, how);
    await group.until(() => group.all.some(({ replica }) => replica.status().role === "leader"));
    return (await group.done(group.leader.store.range({ key: "a" }))).entries.length === 1;
  }

  /** How long after the grant the key is gone. */
  async lifeMs(): Promise<number> {
    const { group } = this;
    const isGone = ({ store }: Running): boolean => store.machine.keyCount === 0;
    // Finding the leader is too costly for each step of a long wait.
    await group.until(() => group.nodes.some(isGone) && isGone(group.leader));
    return group.clock.now() - this.grantedAt;
  }
}

function expectOnTime(lifeMs: number, ttlMs: number, lateMsMax = 300): void {
  expect(lifeMs).toBeGreaterThanOrEqual(ttlMs);
  expect(lifeMs).toBeLessThan(ttlMs + lateMsMax);
}

describe.for(["unheld", "implicit"] as const)("an %s lease", (kind) => {
  longTest(
    "of a day ends on time in a group that is down each night, also from a snapshot",
    async () => {
      const leased = await Leased.for(24 * hourMs, kind);
      const { group } = leased;
      expect(await leased.outage(12 * hourMs)).toBe(true);
      await group.run(100);
      for (const { replica } of group.all) await group.done(replica.snapshot());
      expect(await leased.outage(12 * hourMs - 15_000)).toBe(true);
      expect((await group.done(group.leader.store.lease(leased.id)))?.leftMs).toBeLessThan(15_000);
      expectOnTime(await leased.lifeMs(), 24 * hourMs);
    },
  );

  test("is gone for the first read if it ran out while the group was down", async () => {
    expect(await (await Leased.for(500, kind)).outage(1000)).toBe(false);
  });

  test.each(
    sampled(
      [
        { before: [], after: [hourMs, 0, 0] },
        { before: [], after: [0, 0, -hourMs] },
        { before: [-hourMs, 0, 0], after: [] },
        { before: [0, -hourMs, 0], after: [] },
        { before: [0, 0, -hourMs], after: [] },
      ],
      3,
    ),
  )("ends on time with one wrong clock: $before, then $after", async ({ before, after }) => {
    const leased = await Leased.for(8000, kind, { aheadMs: before });
    expect(await leased.outage(3000, { aheadMs: after })).toBe(true);
    expectOnTime(await leased.lifeMs(), 8000);
  });

  test("keeps its time if all times of day jump while the members run", async () => {
    const aheadMs = [0, 0, 0];
    const leased = await Leased.for(4000, kind, { aheadMs });
    const { group } = leased;
    await group.run(100);
    aheadMs.fill(hourMs);
    await group.done(group.leader.replica.transferLeadership(group.followers[0].id));
    expectOnTime(await leased.lifeMs(), 4000);
  });

  test("ends on time although it was granted just after a short suspension", async () => {
    const aheadMs = [0, 0, 0];
    const leased = await Leased.for(8000, kind, { aheadMs });
    const { group } = leased;
    const { store } = group.leader;
    await group.run(100);
    await group.done(store.revoke(leased.id));
    // While a machine is suspended, only its time of day goes on.
    aheadMs.fill(800);
    await leased.put(store, 8000, kind);
    expect(await leased.outage(3000, { aheadMs })).toBe(true);
    expectOnTime(await leased.lifeMs(), 8000);
  });
});

longTest.for([
  { wrongMs: hourMs, how: "alone" },
  { wrongMs: -hourMs, how: "alone" },
  { wrongMs: hourMs, how: "beside a grant" },
  { wrongMs: -hourMs, how: "beside a grant" },
])(
  "an implicit lease ends on time after clocks that were $wrongMs ms ahead are set, $how",
  async ({ wrongMs, how }) => {
    const aheadMs = [wrongMs, wrongMs, wrongMs];
    const leased = await Leased.for(30_000, "implicit", { aheadMs });
    const { group } = leased;
    aheadMs.fill(0);
    // For the checkpoint of a grant, the leader reads the clocks before it looks for a jump.
    if (how !== "alone") await group.done(group.leader.store.grant(lease, hourMs));
    await group.run(11_000);
    expect(await leased.outage(3000)).toBe(true);
    expectOnTime(await leased.lifeMs(), 30_000);
  },
);

describe("a lease that nobody holds", () => {
  test("ends on time although the leader died right after the grant", async () => {
    const leased = await Leased.for(hourMs, "unheld");
    const { group } = leased;
    const [{ store }] = group.followers;
    const { id } = group.leader;
    const other = "00000000000000bb";
    await group.done(store.grant(other, hourMs, { isHeld: false }).then(() => group.kill(id)));
    await group.run(8000);
    await group.done(store.write({ kind: "put", key: "a", value: "", lease: other }));
    expect(await leased.outage(2 * hourMs)).toBe(false);
  });

  test.each(["entries", "a snapshot"])(
    "leaves a later grant of its id held, although its mark is repeated after %s",
    async (how) => {
      const group = await Members.ready();
      const { leader, followers, hub } = group;
      const [{ id, store }] = followers;
      // The follower gets the answer to its grant, and not the entry.
      hub.meddle(({ to, frame }) => Number(to !== id || frame.type !== "raft"));
      const granted = store.grant(lease, hourMs, { isHeld: false });
      await group.done(granted.then(() => hub.isolate(id)));
      await group.done(leader.store.revoke(lease));
      await group.done(leader.store.grant(lease, hourMs));
      await group.run(6000);
      for (let count = 0; how === "a snapshot" && count < 12; count++) {
        await group.done(leader.store.write({ kind: "put", key: "k", value: "x".repeat(10_000) }));
        await group.done(leader.replica.snapshot());
      }
      hub.meddle(() => 1);
      hub.rejoin(id);
      await group.run(4000);
      const { serial, isUnheld = false } = store.machine.view?.leases.get(lease) ?? {};
      expect({ serial, isUnheld }).toEqual({ serial: 2, isUnheld: false });
    },
  );

  longTest(
    "ends amid restarts although it was granted when all times of day were ahead",
    async () => {
      const leased = await Leased.for(10_000, "unheld", { aheadMs: [hourMs, hourMs, hourMs] });
      let count = 0;
      for (; count < 8 && (await leased.outage(0)); count++) await leased.group.run(3000);
      expect(count).toBeLessThan(8);
    },
  );
});

describe("a lease that somebody holds", () => {
  test("ends on time across an outage by the uptime of a machine, whatever the time of day", async () => {
    const leased = await Leased.for(hourMs, "held", { boot: 1 });
    const aheadMs = [hourMs, hourMs, hourMs];
    expect(await leased.outage(hourMs - 8000, { boot: 1, aheadMs })).toBe(true);
    expectOnTime(await leased.lifeMs(), hourMs);
  });

  longTest("is not shortened by the time of day or by another boot", async () => {
    const leased = await Leased.for(8000, "held", { boot: 1 });
    expect(await leased.outage(0, { boot: 2, aheadMs: [hourMs, hourMs, hourMs] })).toBe(true);
    expect(await leased.lifeMs()).toBeGreaterThanOrEqual(8000);
  });

  longTest("counts from its last renewal, and not from the checkpoint before that", async () => {
    const leased = await Leased.for(10_000, "held", { boot: 1 });
    const { group } = leased;
    await group.run(4000);
    leased.grantedAt = group.clock.now();
    expect(await group.done(group.followers[0].store.renew(lease))).toBe(10_000);
    expect(await leased.outage(6000, { boot: 1 })).toBe(true);
    expect(await leased.lifeMs()).toBeGreaterThanOrEqual(10_000);
  });

  longTest("ends in a group whose members never run for as long as it lasts", async () => {
    const leased = await Leased.for(10_000, "held");
    const { group } = leased;
    await group.done(group.leader.store.renew(lease));
    let count = 0;
    for (; count < 8 && (await leased.outage(0)); count++) await group.run(3000);
    expect(count).toBeLessThan(8);
    expect(await leased.lifeMs()).toBeGreaterThanOrEqual(10_000);
  });

  longTest("ends in a group whose machines never run for as long as it lasts", async () => {
    const leased = await Leased.for(20_000, "held", { boot: 1 });
    let boot = 2;
    for (; boot < 8 && (await leased.outage(0, { boot })); boot++) await leased.group.run(9000);
    expect(boot).toBeLessThan(8);
    expect(await leased.lifeMs()).toBeGreaterThanOrEqual(20_000);
  });

  test("needs no entries while it is short and renewed in time", async () => {
    const { group } = await Leased.for(10_000, "held", { boot: 1 });
    const { store, replica } = group.leader;
    await group.done(store.renew(lease));
    const { commitIndex } = replica.status();
    for (let round = 0; round < 4; round++) {
      await group.run(3400);
      expect(await group.done(store.renew(lease))).toBe(10_000);
    }
    expect(replica.status().commitIndex).toBe(commitIndex);
  });
});

test("a group of format 2 switches with its leases, which keep their time from then on", async () => {
  const leased = new Leased();
  const { group } = leased;
  for (const id of ids) await group.start(id, { formatMax: 2 });
  await group.run(2000);
  await group.done(group.leader.store.grant(lease, hourMs, { isHeld: false }));
  await group.done(group.leader.store.write({ kind: "put", key: "a", value: "", lease }));
  expect(group.all.map(({ store }) => store.machine.format)).toEqual([2, 2, 2]);
  expect(await leased.outage(0, { boot: 1 })).toBe(true);
  await group.run(3000);
  expect(group.all.map(({ store }) => store.machine.format)).toEqual([4, 4, 4]);
  expect(await leased.outage(hourMs, { boot: 1 })).toBe(false);
});
