// A member behind a link: what differs from a member on the application's thread, and what must not.
import { RaftError } from "@quorate/core";
import { type ReplicaEvent, whenAborted } from "@quorate/runtime";
import { anonymous, endOfKeys, glanceAt, StoreMember, type View } from "@quorate/store";
import { describe, expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { stoppedIn } from "../../runtime/test/leader-runs.ts";
import { Group } from "./linked-group.ts";
import type { LinkedStore } from "./linked-stores.ts";

function entriesOf(view: View | undefined): unknown {
  const keys = [...(view?.keys.walk({ from: "", to: endOfKeys }) ?? [])].flat();
  return [view?.revision, view?.compactedRevision, keys.map((version) => version.toEntry())];
}

describe("the member and its replica", () => {
  test("have every method of a member that runs here", async () => {
    const [, { member }] = await Group.of(1);
    const namesOf = (object: object | null): string[] =>
      object === null || object === Object.prototype
        ? []
        : [...Object.getOwnPropertyNames(object), ...namesOf(Reflect.getPrototypeOf(object))];
    const own = [member, Reflect.getPrototypeOf(member)].flatMap((each) =>
      Object.getOwnPropertyNames(each),
    );
    expect(member).toBeInstanceOf(StoreMember);
    expect(namesOf(StoreMember.prototype).filter((name) => !own.includes(name))).toEqual([]);
  });

  test("answer without a promise as they do on their own thread", async () => {
    const [group, near] = await Group.of(3);
    await group.done(near.member.administer({ kind: "add-user", user: "ann" }));
    const key = Uint8Array.from("first", (letter) => letter.charCodeAt(0));
    const factsOf = ({ member, replica }: LinkedStore["far"]): unknown[] => [
      [member.status(), member.revision, member.sizeBytes, member.admin],
      [
        member.machine.figures(),
        member.machine.keyCount,
        member.machine.format,
        member.machine.admin,
      ],
      [member.machine.query({ key }), member.machine.digest(), entriesOf(member.machine.view)],
      [replica.id, replica.status(), replica.members.list(), replica.flightRecord()],
      replica.members.plan({ kind: "remove", id: 2 }),
    ];
    expect(factsOf(near)).toStrictEqual(factsOf(near.far));
    expect(() => near.replica.forgetLeader()).toThrow("is_leader");
    expect(() => near.member.machine.apply([])).toThrow("is using this state machine");
  });

  test("give a copy of a view, or a glance at it", async () => {
    const [group, { store, member, far }] = await Group.of(1);
    const lease = await group.done(store.lease());
    await group.done(
      Promise.all(Array.from({ length: 1100 }, (_, at) => store.put(`k${at}`, at, { lease }))),
    );
    const view = await group.done(member.view());
    expect(entriesOf(view)).toEqual(entriesOf(far.member.machine.view));
    expect(await group.done(glanceAt(member, {}, lease.id))).toEqual({
      revision: view.revision,
      compactedRevision: view.compactedRevision,
      hasLease: true,
    });
  });

  test("check the permissions of a caller, and tell of new rules before the answer", async () => {
    const [group, { member }] = await Group.of(1);
    const heard: boolean[] = [];
    member.onAdmin(({ access }) => heard.push(access.isEnabled));
    await group.done(member.administer({ kind: "add-user", user: "root" }));
    await group.done(member.administer({ kind: "grant-role", user: "root", role: "root" }));
    const enabling = member.administer({ kind: "enable", secret: "s" });
    expect(await group.done(enabling.then(() => member.admin.access.isEnabled))).toBe(true);
    await expect(group.done(member.as(anonymous).range({ key: "a" }))).rejects.toMatchObject({
      code: "unauthenticated",
    });
    expect(heard).toEqual([false, false, true]);
  });

  test("put the writes of one turn into one entry", async () => {
    const [group, { member }] = await Group.of(1);
    const { signal } = new AbortController();
    const writes = ["a", "b", "c"].map((key) =>
      member.write({ kind: "put", key, value: "" }, { signal }),
    );
    expect(new Set((await group.done(Promise.all(writes))).map(({ index }) => index)).size).toBe(1);
  });

  test("announce a commit only if the application follows it with no write, or is blocked", async () => {
    const [group, { store, far, pair }] = await Group.of(3);
    const sentCount = (): number => far.replica.status().counters.sent.messages;
    const revisions = (): number[] => group.nodes.map((node) => node.far.member.revision);
    const before = sentCount();
    void (async () => {
      for (let count = 0; count < 50; count++) await store.put("a", count);
    })();
    await group.settle();
    expect([sentCount() - before, revisions()]).toEqual([2 * 51, [52, 52, 52]]);
    pair.toApplication.stall();
    void store.put("a", 0);
    await group.run(5, 1);
    expect(revisions()).toEqual([53, 53, 53]);
  });

  test("send nothing to the application of a follower while others write", async () => {
    const [group, leader] = await Group.of(3);
    const sent = (): number[] => group.followers.map(({ pair }) => pair.toApplication.sentCount);
    await group.run(1000);
    const before = sent();
    for (let count = 0; count < 20; count++) await group.done(leader.store.put("a", count));
    expect(sent()).toEqual(before);
  });
});

test("a watch's revision follows other keys, but never passes a batch that is on its way", async () => {
  const [group, { member, far, pair }] = await Group.of(1);
  const put = (key: string) => group.done(far.member.write({ kind: "put", key, value: "" }));
  const watch = await group.done(member.watch({ key: "a" }));
  await group.done(watch.next());
  const next = watch.next();
  const { revision } = await put("other");
  expect(watch.revision).toBe(revision);
  const resume = pair.toApplication.stall();
  await put("a");
  expect(watch.revision).toBe(revision);
  resume();
  expect([(await group.done(next))?.changes.length, watch.revision]).toEqual([1, revision + 1]);
  watch.close();
  expect(member.status().watchCount).toBe(0);
});

test("a watch's revision does not pass the changes that a call beside the question takes", async () => {
  const [group, { member }] = await Group.of(1);
  const watch = await group.done(member.watch({ key: "a" }));
  await group.done(watch.next());
  const { revision } = await group.done(member.write({ kind: "put", key: "a", value: "" }));
  const next = watch.next();
  expect(watch.revision).toBe(revision - 1);
  expect((await group.done(next))?.revision).toBe(revision);
});

test.for([100, undefined])(
  "a write with the timeout %s is not applied after it has waited longer",
  async (timeoutMs) => {
    const [group, { store, pair }] = await Group.of(1);
    const resume = pair.toMember.stall();
    const calls = Promise.allSettled([
      store.put("a", 1, { timeoutMs }),
      store.get("a", { timeoutMs }),
    ]);
    await group.run(timeoutMs ?? 5000);
    resume();
    expect(await group.done(calls)).toMatchObject([
      { reason: { code: "unavailable", outcome: "not-applied" } },
      { status: "fulfilled", value: undefined },
    ]);
  },
);

test("the most frequent calls and their answers cross without the names of their fields", async () => {
  const [group, { store, pair }] = await Group.of(1);
  const calls = (): Promise<unknown> =>
    Promise.all([
      store.put("a", 1),
      store.get("first"),
      store.increment("b"),
      store.rateLimit("c", { limit: 9, windowMs: 60_000 }),
    ]);
  await group.done(calls());
  const batches = [pair.toMember, pair.toApplication].map((way) => vi.spyOn(way.batches, "push"));
  await group.done(calls());
  const items = batches.flatMap(({ mock }) => mock.calls.flat(2));
  expect(items).toContain("first");
  const names = new Set<unknown>(["key", "kind", "value", "revision"]);
  expect(items.filter((item) => names.has(item))).toEqual([]);
});

describe("the reads of one batch", () => {
  test("share their wait, unless they have options, and fail each for its own reason", async () => {
    const [group, { member, far }] = await Group.of(3);
    const read = vi.spyOn(far.replica, "read");
    const found = { value: { entries: [{ key: "first" }] } };
    const calls = Promise.allSettled([
      member.range({ key: "first", revision: 99 }),
      member.range({ key: "first", limit: -1 }),
      member.range({ key: "first" }),
      member.range({ key: "first" }),
      member.range({ key: "first" }, { timeoutMs: 1000 }),
    ]);
    expect(await group.done(calls)).toMatchObject([
      { reason: { code: "future_revision" } },
      { reason: { code: "invalid_argument" } },
      found,
      found,
      found,
    ]);
    expect(read).toHaveBeenCalledTimes(2);
  });

  test("share nothing with those of the next, even if both arrive at once", async () => {
    const [group, { store, far, pair }] = await Group.of(3);
    const read = vi.spyOn(far.replica, "read");
    const resume = pair.toMember.stall();
    const early = store.get("first");
    await group.settle();
    const late = store.get("first");
    await group.settle();
    resume();
    await group.done(Promise.all([early, late]));
    expect(read).toHaveBeenCalledTimes(2);
  });
});

longTest("a scan keeps its revision through a compaction, and ends at its signal", async () => {
  const [group, { store, member }] = await Group.of(1);
  await group.done(Promise.all(Array.from({ length: 2500 }, (_, at) => store.put(`k${at}`, at))));
  const aborter = new AbortController();
  const pages = member.scan({ key: "k", end: "l" }, { signal: aborter.signal });
  const first = await group.done(pages.next());
  await group.done(store.delete({ prefix: "k" }));
  await group.done(store.limitHistory({ countMax: 0, bytesMax: 0 }));
  const second = await group.done(pages.next());
  expect([second.value?.entries.length, second.value?.revision]).toEqual([
    1000,
    first.value?.revision,
  ]);
  aborter.abort();
  await expect(group.done(pages.next())).rejects.toThrow("aborted");
});

describe("the end of a member", () => {
  test.for(["store", "member", "replica"] as const)(
    "closing the %s ends the leases before the directory is released, and leaves the last facts",
    async (part) => {
      const [group, near] = await Group.of(1);
      const lease = await group.done(near.store.lease());
      whenAborted(lease.signal, () => near.log.push("lease"));
      await group.done(Promise.all([near[part].close(), near[part].close()]));
      expect(near.log).toEqual(["lease", "released"]);
      expect([near.replica.status().state, near.member.status().keyCount]).toEqual(["closed", 1]);
      expect(near.replica.flightRecord()).toEqual(near.far.replica.flightRecord());
      await expect(near.store.get("a")).rejects.toThrow("closed: the store is closed");
      await group.done(near.store.close());
      await group.run(1000);
      expect(group.clockOf(1).timerCount).toBe(0);
    },
  );

  test("a call that crosses the member's end is refused as not applied", async () => {
    const [group, { store, replica, pair }] = await Group.of(1);
    const resume = pair.toApplication.stall();
    const closing = replica.close();
    await group.run(1000);
    resume();
    await expect(group.done(store.put("a", 1))).rejects.toMatchObject({
      code: "closed",
      outcome: "not-applied",
    });
    await group.done(closing);
  });

  test("the death of its thread is reported as a failure of the replica", async () => {
    const [group, { store, replica, connection, log }] = await Group.of(1);
    const events: ReplicaEvent[] = [];
    replica.subscribe((event) => events.push(event));
    const lock = await group.done(store.lock("a"));
    whenAborted(lock.signal, () => log.push("lock"));
    const put = store.put("a", 1).catch((error: unknown) => error);
    const error = new RaftError("stopped", "it died");
    connection.fail(error);
    expect(await put).toMatchObject({ code: "stopped", outcome: "unknown" });
    expect([events, log]).toEqual([
      [...stoppedIn(1), { kind: "failed", error }],
      ["lock", String(error), "released"],
    ]);
    expect(replica.status()).toMatchObject({
      state: "failed",
      failure: error.message,
      role: "follower",
    });
    await expect(store.get("a")).rejects.toThrow("closed: the store has failed: it died");
    await group.done(store.close());
  });

  test("a member that is silent is given up by close, and until then shows its last status", async () => {
    const [group, { replica, pair, log }] = await Group.of(1);
    const status = replica.status();
    pair.toMember.stall();
    expect(replica.status()).toEqual(status);
    await group.done(replica.close());
    expect([replica.status().state, log.at(-1)]).toEqual(["failed", "released"]);
    expect(log[0]).toContain("has not responded for 10 s");
  });
});

describe("an application", () => {
  test("that hangs loses its lock, while its member goes on leading", async () => {
    const [group, hung] = await Group.of(3);
    await group.done(hung.store.lock("a", { ttlMs: 3000 }));
    const { term } = hung.far.replica.status();
    hung.pair.toMember.stall();
    await group.done(group.followers[0]?.store.lock("a", { timeoutMs: 5000 }));
    expect(hung.far.replica.status()).toMatchObject({ role: "leader", term });
  });

  test("tells its member of work before that work can block it", async () => {
    const [, { hold, pair }] = await Group.of(1);
    const { sentCount } = pair.toMember;
    hold("working");
    expect(pair.toMember.sentCount).toBe(sentCount + 1);
  });

  test("keeps a member that closes in the group until its work has ended", async () => {
    const [group, worker] = await Group.of(2);
    const release = worker.hold("stopping");
    let isClosed = false;
    void group.followers[0]?.store.close().then(() => (isClosed = true));
    await group.run(10_000);
    expect(isClosed).toBe(false);
    release();
    await group.within(5000, () => isClosed);
  });

  test("that exits hands over leadership, and last of all its locks, but not its own leases", async () => {
    const [group, leaver] = await Group.of(3);
    const [other = leaver] = group.followers;
    await group.done(leaver.store.lock("a"));
    const lease = await group.done(leaver.store.lease());
    const holders = async (): Promise<number> =>
      (await group.done(other.store.locks())).items.length;
    await group.exit(leaver, "work");
    expect([leaver.far.replica.status().role, await holders()]).toEqual(["follower", 1]);
    await group.exit(leaver, "leases");
    expect(await holders()).toBe(0);
    expect(await group.done(other.member.lease(lease.id))).toBeDefined();
  });

  longTest(
    "that exits keeps what it holds with a ttlMs for that time, and nothing else",
    async () => {
      const [group, leaver] = await Group.of(2);
      const [{ store }, { store: other }] = [leaver, group.followers[0] ?? leaver];
      const timed = { ttlMs: 10_000 };
      await group.done(
        Promise.all([store.lock("kept", timed), store.lock("usual"), store.join("crew", 1, timed)]),
      );
      const released = await group.done(store.lock("released", timed));
      void store.lead("chief", () => new Promise(() => {}), timed);
      // One transaction cannot delete the keys of so many waiters.
      for (let count = 0; count < 130; count++) store.lock("kept", timed).catch(() => {});
      await group.run(500);
      void released.release();
      await group.exit(leaver, "leases");
      leaver.pair.toMember.stall();
      await group.run(7000);
      expect((await group.done(other.locks())).items).toMatchObject([
        { name: "kept", waiterCount: 0 },
      ]);
      expect((await group.done(other.leaders())).items).toEqual([]);
      expect((await group.done(other.presence())).items).toHaveLength(1);
      await group.done(other.lock("kept", { timeoutMs: 5000 }));
    },
  );

  test("that survives its exit event no longer holds the locks that it has given up", async () => {
    const [group, leaver] = await Group.of(1);
    const { signal } = await group.done(leaver.store.lock("a"));
    leaver.connection.beginExit("leases");
    expect(signal.aborted).toBe(false);
    await group.settle();
    expect(signal.aborted).toBe(true);
  });

  test("that exits waits for a member that is slow, but not for one that stays silent", async () => {
    const [group, leaver] = await Group.of(1);
    leaver.pair.toMember.stall();
    const beganAt = group.clock.now();
    await group.exit(leaver, "work");
    expect(group.clock.now() - beganAt).toBe(10_010);
  });

  longTest.for([
    ["takes back a slot that it has claimed and not begun", false, ["other"]],
    ["does not take back a slot that it has begun", true, ["leaver"]],
  ] as const)("that exits %s", async ([, hasBegun, expected]) => {
    const [group, leaver] = await Group.of(3);
    const [other = leaver] = group.followers;
    const runs: string[] = [];
    const schedule = ({ store }: LinkedStore, name: string): void =>
      void store.schedule("10000", "job", () => new Promise(() => runs.push(name)));
    const stateOf = async (): Promise<string> =>
      String(
        (await group.done(other.member.range({ key: "_quorate/jobs/job/" }))).entries[0]?.value,
      );
    const isClaimed = async (): Promise<boolean> =>
      (await group.done(other.store.job("job")))?.running.length === 1;
    await group.run(11_000 - (group.clock.wall() % 10_000));
    schedule(leaver, "leaver");
    await group.run(8900);
    const before = await stateOf();
    const resume = hasBegun ? undefined : leaver.pair.toApplication.stall();
    await group.run(500);
    expect(await isClaimed()).toBe(true);
    await group.exit(leaver, "work");
    expect((await stateOf()) === before).toBe(!hasBegun);
    // A program that survives its exit event learns of the claim only now.
    resume?.();
    await group.settle();
    await group.exit(leaver, "leases");
    schedule(other, "other");
    await group.run(3000);
    expect(runs).toEqual(expected);
  });
});
