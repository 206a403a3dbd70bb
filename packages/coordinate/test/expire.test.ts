import { describe, expect, test } from "vitest";
import { Members } from "../../store/test/members.ts";
import { ann, rulesFor } from "../../store/test/users.ts";
import { storeOfMember } from "./member-store.ts";

// Before format 4, a lease has to be granted first.
describe.for([3, 4])("expire in format %i", (formatMax) => {
  async function group() {
    const members = await Members.ready({ formatMax });
    const store = storeOfMember(members, members.followers[0]);
    const keysAfter = async (ms: number): Promise<string[]> => {
      await members.run(ms);
      return (await members.done(store.list().toArray())).map(({ key }) => key);
    };
    return { members, store, keysAfter };
  }

  test("replaces whatever time a key had, and leaves the other keys of its lease alone", async () => {
    const { members, store, keysAfter } = await group();
    const lease = await members.done(store.lease());
    await members.done(store.put("other", 1, { lease }));
    const times = {
      brief: { ttlMs: 1000 },
      lasting: {},
      leased: { lease },
      long: { ttlMs: 60_000 },
    };
    for (const [key, time] of Object.entries(times)) {
      await members.done(store.put(key, 1, time));
      expect(await members.done(store.expire(key, 3000))).toBe(true);
    }
    expect(await keysAfter(2500)).toEqual([...Object.keys(times), "other"]);
    expect(await keysAfter(1500)).toEqual(["other"]);
    const { leaseCount } = members.leader.store.status();
    expect(await members.done(store.expire("brief", 3000))).toBe(false);
    expect(members.leader.store.status()).toMatchObject({ keyCount: 1, leaseCount });
  });

  test("is one put to a watcher, even if it is repeated with its idempotency key", async () => {
    const { members, store } = await group();
    const { revision } = await members.done(store.put("a", "kept"));
    const watch = store.watch("a");
    const expire = (): Promise<boolean> =>
      members.done(store.expire("a", 1000, { idempotencyKey: "once" }));
    expect([await expire(), await expire()]).toEqual([true, true]);
    expect((await members.done(watch.next())).value).toMatchObject({
      value: "kept",
      revision: revision + 1,
    });
    await members.done(watch.next());
    expect([await expire(), await members.done(store.get("a"))]).toEqual([true, undefined]);
  });

  test("does not revive a key whose time ran out while its store was closed", async () => {
    const members = new Members(undefined, [1]);
    const first = storeOfMember(members, await members.start(1, { formatMax }));
    await members.run(4000);
    await members.done(first.put("a", 1, { ttlMs: 5000 }));
    await members.done(first.close());
    members.clock.advance(6000);
    const second = storeOfMember(members, await members.start(1, { formatMax }));
    expect(await members.done(second.expire("a", 5000))).toBe(false);
  });

  test("needs the right to write the key, and no other", async () => {
    const { members, store } = await group();
    const { id, store: raw } = members.leader;
    const rules = rulesFor({ key: "a", may: "write" }, { key: "b", may: "read" });
    await members.done(
      Promise.all([store.put("a", 1), ...rules.map((rule) => raw.administer(rule))]),
    );
    const guarded = storeOfMember(members, { id, store: raw.as(ann) });
    expect(await members.done(guarded.expire("a", 1000))).toBe(true);
    await expect(members.done(guarded.expire("b", 1000))).rejects.toMatchObject({ flaw: "denied" });
  });
});
