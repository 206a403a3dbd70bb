// What a key's own time to live looks like to those who know only leases, and how it keeps its time.
import { assert } from "@quorate/core";
import { afterEach, describe, expect, test, vi } from "vitest";
import { encodeStoreCommand, type Step } from "../src/format/command.ts";
import { viewOfSnapshot } from "../src/format/restorer.ts";
import { encodeStoreSnapshot } from "../src/format/snapshot.ts";
import { GroupClock } from "../src/leases/group-clock.ts";
import type { RawStore } from "../src/model/raw-store.ts";
import { historyDefault } from "../src/model/limits.ts";
import type { Operation } from "../src/model/operations.ts";
import { DrivenMachine, entryOf, put, when } from "./driven-machine.ts";
import { Members } from "./members.ts";

const expiring = (key: string, ttlMs = 1000): Operation => ({
  kind: "put",
  key,
  value: "v",
  ttlMs,
});

async function leaseOf(
  group: Members,
  store: RawStore,
  key: string,
  ttlMs: number,
): Promise<string> {
  const { result } = await group.done(store.write(expiring(key, ttlMs)));
  assert(result.kind === "put" && result.lease !== undefined, "the put has begun a lease");
  return result.lease;
}

async function keysOf(group: Members): Promise<string[]> {
  const { entries } = await group.done(group.leader.store.range({ key: "a", end: "z" }));
  return entries.map(({ key }) => key);
}

afterEach(() => vi.restoreAllMocks());

describe("an implicit lease", () => {
  test("is read, listed and revoked like any other, on any member", async () => {
    const group = await Members.ready();
    const [{ store: one }, { store: other }] = group.followers;
    const id = await leaseOf(group, one, "a", 10_000);
    await group.run(4000);
    const state = await group.done(other.lease(id, { keys: true }));
    expect(state).toMatchObject({ ttlMs: 10_000, keys: ["a"] });
    expect(Math.abs((state?.leftMs ?? 0) - 6000)).toBeLessThan(50);
    expect((await group.done(other.range({ key: "a" }))).entries).toMatchObject([{ lease: id }]);
    expect([await group.done(other.leases("", 9)), other.status().leaseCount]).toEqual([[id], 1]);
    await expect(group.done(other.grant(id, 1))).rejects.toMatchObject({ code: "lease_exists" });
    await group.done(other.revoke(id));
    expect([await keysOf(group), await group.done(one.lease(id))]).toEqual([[], undefined]);
  });

  test("lasts for its whole time again after a renewal", async () => {
    const group = await Members.ready();
    const [{ store }] = group.followers;
    const id = await leaseOf(group, store, "a", 10_000);
    await group.run(9000);
    expect(await group.done(store.renew(id))).toBe(10_000);
    await group.run(9900);
    expect(await keysOf(group)).toEqual(["a"]);
    await group.run(300);
    expect([await keysOf(group), await group.done(store.renew(id))]).toEqual([[], 0]);
  });

  test.for(["a follower", "the leader"])(
    "that %s began keeps its end when a second key is attached to it, and the first is deleted",
    async (who) => {
      const group = await Members.ready();
      const { store } = who === "the leader" ? group.leader : group.followers[0];
      // Once it has set its clock for another key, the leader dates its own writes at once.
      await leaseOf(group, store, "0", 60_000);
      await group.run(500);
      const id = await leaseOf(group, store, "a", 20_000);
      await group.run(12_000);
      await group.done(store.write(when([], [{ kind: "delete", key: "a" }, put("b", "v", id)])));
      await group.run(7900);
      expect(await keysOf(group)).toEqual(["b"]);
      await group.run(300);
      expect(await keysOf(group)).toEqual([]);
    },
  );

  test("is not said to be over by a member that restores a snapshot during the call", async () => {
    const group = await Members.ready();
    const [{ store }] = group.followers;
    const id = await leaseOf(group, store, "a", 60_000);
    await group.run(500);
    const { machine } = store;
    assert(machine.view !== undefined, "no entry is being applied");
    const chunks = [...encodeStoreSnapshot(machine.view)];
    async function* slowly(): AsyncGenerator<Uint8Array, undefined> {
      await new Promise<void>((resolve) => group.clock.setTimer(200, resolve));
      yield* chunks;
    }
    // The member has found the lease when it asks the leader for the time.
    let restoring: unknown;
    const { leftMs } = GroupClock.prototype;
    vi.spyOn(GroupClock.prototype, "leftMs").mockImplementationOnce(function (this: GroupClock) {
      const told = leftMs.call(this, id);
      restoring = machine.snapshots.restore(slowly());
      return told;
    });
    expect(await group.done(store.lease(id))).toMatchObject({ ttlMs: 60_000 });
    await group.done(restoring);
  });

  test("ends on time under the next leader, although the log had not dated it", async () => {
    const group = await Members.ready();
    const [{ store }] = group.followers;
    const endMs = group.clock.now() + 10_000;
    await leaseOf(group, store, "a", 10_000);
    await group.run(20);
    group.kill(group.leader.id);
    await group.run(endMs - 1 - group.clock.now());
    expect(await keysOf(group)).toEqual(["a"]);
    await group.run(100);
    expect(await keysOf(group)).toEqual([]);
  });

  test("has its time counted from the put if all members close right afterwards", async () => {
    const group = await Members.ready();
    await leaseOf(group, group.followers[0].store, "a", 10_000);
    const { leader, followers } = group;
    for (const { store } of [leader, ...followers]) await group.done(store.close());
    group.clock.advance(10_000);
    for (const id of [1, 2, 3]) await group.start(id);
    await group.untilLed();
    expect(await keysOf(group)).toEqual([]);
  });

  test("wakes no log while it only waits", async () => {
    const group = await Members.ready();
    await leaseOf(group, group.followers[0].store, "a", 3_600_000);
    await group.run(1000);
    const { commitIndex } = group.leader.replica.status();
    await group.run(40_000);
    expect(group.leader.replica.status().commitIndex).toBe(commitIndex);
  });
});

describe("the state machine", () => {
  const checkpoint = { ageMs: 100, wallMs: 1, boot: 0, uptimeMs: 0 };
  const clock = { kind: "clock", term: 1, epoch: 0, checkpoint } as const;
  const expire: Step = { kind: "expire-keys", untilMs: 1100, countMax: 9 };

  function driven(): DrivenMachine & { command(...steps: Step[]): string[] } {
    const store = new DrivenMachine();
    store.step({ kind: "upgrade", limits: historyDefault, format: 4 });
    return Object.assign(store, {
      command(...steps: Step[]): string[] {
        store.machine.applyNow([entryOf(99, encodeStoreCommand(steps))]);
        return store.keys({ key: "a", end: "z" });
      },
    });
  }

  test.for([
    ["another term", { ...clock, term: 2 }],
    ["another group", { ...clock, epoch: 7 }],
  ] as const)("ignores the time of a leader of %s", ([, foreign]) => {
    const store = driven();
    store.command(clock, { kind: "write", operation: expiring("a") });
    expect(store.command(foreign, { kind: "write", operation: expiring("b") }, expire)).toEqual([
      "a",
      "b",
    ]);
    expect(store.command(clock, { ...expire, untilMs: 1099 })).toEqual(["a", "b"]);
    expect(store.command(clock, expire)).toEqual(["b"]);
  });

  test("drops windows, and never the other keys", () => {
    const store = driven();
    store.command(
      clock,
      { kind: "write", operation: expiring("a") },
      { kind: "increment", key: "counter", by: 1, ttlMs: 10 },
      { kind: "increment", key: "late", by: 1, max: 5, ttlMs: 2000 },
      { kind: "increment", key: "window", by: 1, max: 5, ttlMs: 1000 },
    );
    expect(store.command(clock, { ...expire, kind: "drop-windows" })).toEqual([
      "a",
      "counter",
      "late",
    ]);
    expect(store.machine.figures().windows).toMatchObject({ count: 1, droppedCount: 1 });
  });

  test("leaves the leases as they were when a transaction fails", () => {
    const store = driven();
    store.write(expiring("a"));
    const digest = store.machine.digest();
    const failing = when([], [expiring("a"), expiring("b"), put("c", "v", "1".repeat(16))]);
    expect(() => store.write(failing)).toThrow("lease has expired");
    expect(store.machine.digest()).toEqual(digest);
    expect(viewOfSnapshot([...encodeStoreSnapshot(store.view)]).leases.weight).toBe(1);
  });

  test("lets an increment stop at its min, and begin its time anew", () => {
    const store = driven();
    const hit = { kind: "increment", key: "w", by: 1, max: 9, ttlMs: 1000 } as const;
    const later = { ...clock, checkpoint: { ...checkpoint, ageMs: 600 } };
    expect(store.command(clock, { kind: "increment", key: "w", by: -1, min: 0 })).toEqual([]);
    store.command(clock, hit);
    expect(store.command(later, { ...hit, restarts: true }, expire)).toEqual(["w"]);
    expect(store.range({ key: "w" }).entries).toMatchObject([{ value: "2" }]);
    expect(store.command(later, { ...expire, untilMs: 1600 })).toEqual([]);
  });
});
