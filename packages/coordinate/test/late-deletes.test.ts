// Locks and presences that are released while their group is out of reach.
import { at, RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import type { Members } from "../../store/test/members.ts";
import type { Store } from "../src/facade/store.ts";
import { cutOff, group } from "./lock-group.ts";

/**
 * Lets the writes and renewals of `store` time out after a second, while the group keeps its lease. Counts
 * the writes that are under way.
 */
function outage(members: Members, store: Store) {
  const heal = cutOff(store);
  const writes = { count: 0 };
  const write = vi.spyOn(store.raw, "write").mockImplementation(async () => {
    writes.count += 1;
    await new Promise<void>((end) => void members.clock.setTimer(1000, end));
    writes.count -= 1;
    throw new RaftError("deadline_exceeded", "");
  });
  const end = (): void => {
    write.mockRestore();
    heal();
  };
  return { writes, end };
}

/** Makes the holders lose their leases, which the group still has. */
function outlive(members: Members, ms: number): void {
  vi.spyOn(members.clock, "wall").mockReturnValue(members.clock.wall() + ms);
}

test.for(["before", "after"])(
  "a lock that is released in an outage, %s its lease is lost, is free soon after it",
  async (when) => {
    const { members, a, b, done } = await group();
    const lock = await done(a.lock("x", { ttlMs: 60_000 }));
    const kept = await done(a.lock("kept", { ttlMs: 60_000 }));
    const { end } = outage(members, a);
    if (when === "before") await done(lock.release());
    outlive(members, 60_000);
    expect(kept.signal.aborted).toBe(true);
    await done(lock.release());
    await members.run(3000);
    end();
    await done(b.lock("x", { timeoutMs: 2000 }));
    expect(await done(b.tryLock("kept"))).toBeUndefined();
  },
);

test("a release that outlasts its lease still follows the earlier writes of its holder", async () => {
  const { members, a, b, done } = await group();
  const lock = await done(a.lock("x", { ttlMs: 60_000 }));
  const write = a.raw.write.bind(a.raw);
  vi.spyOn(a.raw, "write").mockImplementationOnce(async (operation) => {
    await new Promise<void>((end) => void members.clock.setTimer(4000, end));
    return write(operation);
  });
  const putting = a.put("balance", 1);
  vi.spyOn(a.raw, "write").mockRejectedValueOnce(new RaftError("unavailable", ""));
  outlive(members, 60_000);
  await done(lock.release());
  await done(b.lock("x", { timeoutMs: 5000 }));
  expect(await done(b.get("balance"))).toMatchObject({ value: 1 });
  await putting;
});

test("a presence that has returned under a new lease survives the late delete of its key", async () => {
  const { members, a, b, done } = await group();
  await done(a.join("api", 1, { ttlMs: 60_000 }));
  const write = a.raw.write.bind(a.raw);
  const spy = vi.spyOn(a.raw, "write").mockRejectedValueOnce(new RaftError("unavailable", ""));
  outlive(members, 60_000);
  await members.run(3000);
  await done(write(at(spy.mock.calls, 0)[0]));
  expect(await done(b.members("api"))).toHaveLength(1);
});

test("the deletes of an outage pause together, keep no process alive, and end with the store", async () => {
  const { members, a, done } = await group();
  const lasting = { ttlMs: 3_600_000 };
  const locks = await done(Promise.all(["x", "y"].map((name) => a.lock(name, lasting))));
  const { writes } = outage(members, a);
  for (const lock of locks) {
    void lock.release();
    await members.run(700);
  }
  await members.run(10_000);
  const setTimer = members.clock.setTimer.bind(members.clock);
  const idlePauses: number[] = [];
  vi.spyOn(members.clock, "setTimer").mockImplementation((ms, callback) =>
    Object.assign(setTimer(ms, callback), {
      keepAlive: (keeps: boolean) => void (!keeps && ms === 500 && idlePauses.push(writes.count)),
    }),
  );
  await members.run(3000);
  expect(idlePauses).toEqual([0, 0]);
  await done(a.close());
  await members.run(1000);
  const write = vi.spyOn(a.raw, "write").mockClear();
  await members.run(3000);
  expect(write).not.toHaveBeenCalled();
});
