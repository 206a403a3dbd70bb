import { decodeBatch } from "@quorate/wire";
import { describe, expect, test } from "vitest";
import { type AdminChange, anonymous } from "../src/model/admin.ts";
import { put, when } from "./driven-machine.ts";
import { Members } from "./members.ts";
import { ann, rulesFor } from "./users.ts";

const lease = "00000000000000aa";

describe("a member", () => {
  async function groupWith(changes: readonly AdminChange[]): Promise<Members> {
    const group = await Members.ready();
    await group.done(Promise.all(changes.map((change) => group.leader.store.administer(change))));
    return group;
  }

  test("that has yet to hear of the rules lets nobody past them", async () => {
    const group = await Members.ready();
    const [{ id }] = group.followers;
    await group.done(group.followers[0].store.close());
    await group.done(
      Promise.all(rulesFor().map((change) => group.leader.store.administer(change))),
    );
    await group.done(group.leader.replica.snapshot());
    const { store } = await group.start(id);
    expect(store.admin.access.isEnabled).toBe(false);
    const guest = store.as(anonymous);
    const calls = [
      guest.write(put("a")),
      guest.range({ key: "a" }),
      guest.read(when([])),
      guest.scan({ key: "a" })[Symbol.asyncIterator]().next(),
      guest.watch({ key: "a" }),
      guest.grant(lease, 1000),
      guest.lease(lease),
      guest.renew(lease),
      guest.leases("", 1),
      guest.administer({ kind: "disable" }),
    ];
    const outcomes = await group.done(Promise.allSettled(calls));
    expect(outcomes).toMatchObject(calls.map(() => ({ reason: { flaw: "anonymous" } })));
  });

  test("and a client repeat each other's writes, unless access is controlled", async () => {
    const group = await Members.ready();
    const own = group.leader.store;
    const guest = group.followers[0].store.as(anonymous);
    const named = (key: string) => ({ idempotency: { kind: "once", key } }) as const;
    for (const [key, first, second] of [
      ["a", own, guest],
      ["b", guest, own],
    ] as const) {
      const written = await group.done(first.write(put(key), named(key)));
      const repeated = await group.done(second.write(put(key), named(key)));
      expect(repeated).toEqual({ ...written, isReplay: true });
      const other = group.done(second.write(put("other"), named(key)));
      await expect(other).rejects.toThrow("idempotency_conflict");
    }
    await group.done(Promise.all(rulesFor().map((change) => own.administer(change))));
    const guessed = group.done(guest.write(put("a"), named("a")));
    await expect(guessed).rejects.toThrow("idempotency_conflict");
  });

  test("that has applied the rules still has them after a crash, without a majority", async () => {
    const group = await Members.ready();
    await group.done(group.leader.store.write(put("a")));
    await group.done(
      Promise.all(rulesFor().map((change) => group.leader.store.administer(change))),
    );
    await group.run(1000);
    const [{ id, disk }] = group.followers;
    const left = disk.afterKill();
    for (const { store } of group.all) await group.done(store.close());
    const { store } = await group.start(id, {}, left);
    const reading = store.as(anonymous).range({ key: "a" }, { consistency: "local" });
    await expect(group.done(reading)).rejects.toMatchObject({ flaw: "anonymous" });
  });

  test("that is behind does not refuse a watch for a permission that it has yet to hear of", async () => {
    const group = await groupWith(rulesFor({ key: "a", may: "read" }));
    await group.run(1000);
    const [{ id, store: old }] = group.followers;
    await group.done(old.close());
    const permission = { key: "b", may: "read" } as const;
    await group.done(group.leader.store.administer({ kind: "permit", role: "r0", permission }));
    const hers = (await group.start(id)).store.as(ann);
    const watches = ["b", "c"].map((key) => hers.watch({ key, from: 1 }));
    expect(await group.done(Promise.allSettled(watches))).toMatchObject([
      { status: "fulfilled" },
      { reason: { flaw: "denied" } },
    ]);
  });

  test("checks the keys of a lease that is renewed, shown or listed", async () => {
    const group = await groupWith(rulesFor({ key: "a", may: "both" }));
    const [{ store }] = group.followers;
    const hers = store.as(ann);
    const outcomes = async (key: string): Promise<string[]> => {
      await group.done(store.write(put(key, "v", lease)));
      const calls = [hers.renew(lease), hers.lease(lease, { keys: true }), hers.leases("", 9)];
      return (await group.done(Promise.allSettled(calls))).map(({ status }) => status);
    };
    await group.done(hers.grant(lease, 60_000));
    expect(await outcomes("a")).toEqual(["fulfilled", "fulfilled", "fulfilled"]);
    expect(await outcomes("b")).toEqual(["rejected", "rejected", "rejected"]);
  });

  test("ends a watch whose caller loses the permission, but not at a new password", async () => {
    const group = await groupWith(rulesFor({ key: "a", may: "read" }));
    const { store } = group.leader;
    const since = store.admin.access.revision;
    const watch = await group.done(store.as({ user: "ann", since }).watch({ key: "a" }));
    await group.done(store.administer({ kind: "set-password", user: "ann", passwordHash: "##" }));
    await group.done(store.write(put("a")));
    expect(await watch.next()).toMatchObject({ revision: 2 });
    const heard: boolean[] = [];
    store.onAdmin(({ access }) => heard.push(access.roles.has("r0")));
    const calls = [store.administer({ kind: "delete-role", role: "r0" }), store.write(put("a"))];
    await group.done(Promise.all(calls));
    await expect(watch.next()).rejects.toMatchObject({ code: "permission_denied" });
    expect([watch.revision, store.status().watchCount, heard]).toEqual([2, 0, [false]]);
  });

  test("answers a caller's write only once it has applied that itself", async () => {
    const group = await Members.ready();
    const [{ store }] = group.followers;
    // Otherwise the news of each commit would arrive together with the result.
    group.hub.meddle(({ frame }) =>
      frame.type === "raft" && decodeBatch(frame.payload).some((message) => "isNotice" in message)
        ? 0
        : 1,
    );
    const seen = async (written: Promise<{ revision: number }>): Promise<number> =>
      (await written).revision - store.revision;
    expect(await group.done(seen(store.write(put("a"))))).toBe(1);
    expect(await group.done(seen(store.as(anonymous).write(put("a"))))).toBe(0);
  });

  test("answers a transaction that only reads without an entry", async () => {
    const group = await Members.ready();
    const [{ store }] = group.followers;
    const { index } = await group.done(store.write(put("a")));
    const exists = { key: "a", target: "version", is: ">", operand: 0 } as const;
    const read = store.read(when([exists], [when([], [{ kind: "range", key: "a" }])]));
    expect(await group.done(read)).toMatchObject({
      revision: 2,
      result: { succeeded: true, results: [{ results: [{ entries: [{ key: "a" }] }] }] },
    });
    expect(group.leader.replica.status().commitIndex).toBe(index);
    await expect(store.read(when([], [], [put("a")]))).rejects.toMatchObject({
      code: "invalid_argument",
    });
  });
});
