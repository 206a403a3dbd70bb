// @module-tag long
import { RaftError } from "@quorate/core";
import { describe, expect, test, vi } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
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

  test.for(
    sampled(
      [
        [1, 2, 3],
        [2, 3],
      ],
      1,
    ),
  )("revives no key at any member after a majority was down (%#)", async (ids) => {
    const { members, store, keysAfter } = await group();
    for (const member of members.all) {
      await members.done(store.put(`${member.id}`, 1));
      await members.done(storeOfMember(members, member).expire(`${member.id}`, 20_000));
    }
    expect(await keysAfter(3000)).toHaveLength(3);
    const stopping = members.all.filter(({ id }) => ids.includes(id));
    await members.done(Promise.all(stopping.map(({ replica }) => replica.close())));
    await members.run(30_000);
    for (const id of ids) await members.start(id, { formatMax });
    const calls = members.all.map(async (member) => {
      const { id, replica } = member;
      await new Promise((resolve) =>
        replica.subscribe(() => replica.status().leader && resolve(id)),
      );
      return storeOfMember(members, member).expire(`${id}`, 60_000);
    });
    expect(await members.done(Promise.all(calls))).toEqual([false, false, false]);
  });

  test("does not prolong the key when it is repeated with its idempotency key", async () => {
    const { members, store, keysAfter } = await group();
    await members.done(store.put("a", 1));
    for (const left of [["a"], []]) {
      await members.done(store.expire("a", 3000, { idempotencyKey: "once" }));
      expect(await keysAfter(2000)).toEqual(left);
    }
  });

  test("leaves no lease for a missing key, even with an idempotency key", async () => {
    const { members, store } = await group();
    expect(await members.done(store.expire("a", 3000, { idempotencyKey: "once" }))).toBe(false);
    expect(members.leader.store.status().leaseCount).toBe(0);
  });

  test.for(["lost", "forgotten"])(
    "gives the whole time if its first attempt was %s",
    async (fate) => {
      const { members, store, keysAfter } = await group();
      await members.done(store.put("a", 1));
      const write = store.raw.write.bind(store.raw);
      const spy = vi.spyOn(store.raw, "write").mockImplementation((put) => {
        const isLost =
          fate === "lost" && put.kind === "put" && (put.ttlMs === undefined || formatMax > 3);
        return isLost ? Promise.reject(new RaftError("unavailable", "")) : write(put);
      });
      const expire = (): Promise<boolean> => store.expire("a", 3000, { idempotencyKey: "once" });
      await members.done(Promise.allSettled([expire()]));
      spy.mockRestore();
      await members.run(2500);
      await members.done(expire());
      expect([await keysAfter(2500), await keysAfter(1500)]).toEqual([["a"], []]);
    },
  );

  test("needs the right to write the key, and no other", async () => {
    const { members, store } = await group();
    const { id, store: raw } = members.leader;
    const rules = rulesFor({ key: "a", may: "write" }, { key: "b", may: "read" });
    await members.done(
      Promise.all([store.put("a", 1), ...rules.map((rule) => raw.administer(rule))]),
    );
    const guarded = storeOfMember(members, { id, store: raw.as(ann) });
    const expire = (): Promise<boolean> =>
      members.done(guarded.expire("a", 1000, { idempotencyKey: "once" }));
    expect([await expire(), await expire()]).toEqual([true, true]);
    await expect(members.done(guarded.expire("b", 1000))).rejects.toMatchObject({ flaw: "denied" });
  });
});

test.for(["expire", "increment"])(
  "no later write overtakes the first %s of a member",
  async (call) => {
    const members = await Members.ready();
    for (const member of members.all) {
      const store = storeOfMember(members, member);
      await members.done(store.put("a", 1));
      const first =
        call === "expire" ? store.expire("a", 1000) : store.increment("a", 1, { ttlMs: 1000 });
      // Other options give the puts entries of their own. The first of them gives up while it waits.
      const stop = new AbortController();
      const aborted = store.put("a", 3, { signal: stop.signal }).catch(() => {});
      const last = store.put("a", 7, { timeoutMs: 60_000 });
      stop.abort();
      await members.done(Promise.all([first, aborted, last]));
      await members.run(2000);
      expect(await members.done(store.get("a"))).toMatchObject({ value: 7 });
    }
  },
);

test("before format 4, a put fails if its key ends with the lease of a forgotten attempt", async () => {
  const members = await Members.ready({ formatMax: 3 });
  const store = storeOfMember(members, members.leader);
  const { raw } = store;
  const [write, renew] = [raw.write.bind(raw), raw.renew.bind(raw)];
  // Without its options, a write has no idempotency key that the group could remember.
  vi.spyOn(raw, "write").mockImplementation((operation) => write(operation));
  const put = () => members.done(store.put("a", 1, { ttlMs: 3000, idempotencyKey: "once" }));
  await put();
  vi.spyOn(raw, "renew").mockImplementationOnce((lease) =>
    raw.revoke(lease).then(() => renew(lease)),
  );
  await expect(put()).rejects.toMatchObject({ code: "lease_not_found", outcome: "unknown" });
  expect(await members.done(store.get("a"))).toBeUndefined();
});
