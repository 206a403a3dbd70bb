import { assert, at, RaftError } from "@quorate/core";
import { decodeSessionCommand, innerOf } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { decodeStoreCommand } from "../src/format/command.ts";
import type { RawWatch } from "../src/model/raw-store.ts";
import { type Stored, Stores } from "./instances.ts";
import { ann, rulesFor } from "./users.ts";

const put = (key: string, lease?: string) => ({ kind: "put", key, value: "v", lease }) as const;
const all = { key: "a", end: "z" };
const lease = "00000000000000a1";
const restored = { code: "compacted", wasRestored: true };
const longCall = { timeoutMs: 100_000 };

/** The keys that `watch` reports from now on, and then its error. */
function follow(watch: RawWatch): unknown[] {
  const heard: unknown[] = [];
  void (async () => {
    for (let batch; (batch = await watch.next());) {
      heard.push(...batch.changes.map(({ entry }) => entry.key));
    }
  })().catch((error: unknown) => heard.push(error));
  return heard;
}

/** Calls `look` whenever the state machine of `one` has done something. */
function spy({ store }: Stored, look: () => void): void {
  const { machine } = store;
  const [apply, restore] = [machine.apply.bind(machine), machine.snapshots.restore];
  machine.apply = async (entries) => {
    const results = await apply(entries);
    look();
    return results;
  };
  machine.snapshots.restore = (chunks) => restore(chunks).then(look);
}

test("a founded store begins at the time of day, and otherwise like any new one", async () => {
  const world = new Stores();
  const beganAt = world.clock.wall();
  const { store } = at(await world.ready(3), 0);
  const { revision } = await world.done(store.write(put("first")));
  expect(revision).toBeGreaterThan(beganAt * 1000);
  expect(store.status()).toMatchObject({ compactedRevision: 0, format: { waitsFor: [] } });
  expect(store.status().restoredRevision).toBeUndefined();
  expect((await world.done(store.range({ ...all, revision: 1 }))).entries).toEqual([]);
  await expect(world.done(store.compact(0))).rejects.toMatchObject({ compactedRevision: 0 });

  const heard = [];
  for (const from of [1, revision - 1, beganAt * 1000]) {
    heard.push(follow(await world.done(store.watch({ ...all, from }))));
  }
  await world.run(100);
  // The last is a revision of a group that was there before.
  const gone = { ...restored, compactedRevision: revision - 1 };
  expect(heard).toMatchObject([["first"], ["first"], [gone]]);
  const earlier = store.range({ ...all, revision: beganAt * 1000 });
  await expect(world.done(earlier)).rejects.toMatchObject(gone);
});

test("nobody sees the state of a removed member go back while it joins anew", async () => {
  const world = new Stores();
  const other = at(await world.ready(3), 0);
  const one = at(await world.ready(1), 0);
  const { store } = one;
  const heard = follow(await world.done(store.watch(all)));
  await world.done(store.write(put("before")));
  for (const change of rulesFor({ key: "before", may: "read" })) {
    await world.done(store.administer(change));
  }
  await world.done(store.grant(lease, 60_000));
  await world.remove(one, other);
  await world.done(other.store.write(put("between")));

  const { revision } = store;
  const problems = new Set<string>();
  store.onAdmin(({ access }) => access.isEnabled || problems.add("told of no access control"));
  spy(one, () => {
    const status = store.status();
    if (!store.admin.access.isEnabled) problems.add("no access control");
    if (Math.min(store.revision, status.revision) < revision) problems.add("older revision");
    if (status.format.used < 3 || status.keyCount === 0) problems.add("older status");
    const local = { ...longCall, consistency: "local" } as const;
    void store
      .range({ key: "before" }, local)
      .then(({ entries }) => entries[0] ?? problems.add("no key"));
    store
      .as(ann)
      .range(all, local)
      .then(() => problems.add("allowed"), String);
  });
  world.split([]);
  await world.untilJoined(one, 2);
  await world.done(store.write(put("later", lease)));
  await world.run(100);
  expect([...problems]).toEqual([]);
  expect(heard).toEqual(["before", "between", "later"]);
  expect(await world.done(store.renew(lease))).toBe(60_000);
  expect(store.status().restoredRevision).toBeUndefined();
  expect(one.warnings).not.toContainEqual(expect.objectContaining({ code: "unsupported_version" }));
});

test("revisions grow for a member that yields to an older group, whatever its clock says", async () => {
  const world = new Stores();
  const { older, younger } = await world.twoGroups();
  const { store } = younger;
  const heard = follow(await world.done(store.watch(all)));
  const granted = (await world.done(store.grant(lease, 60_000))).revision;
  await world.done(older.store.grant(lease, 60_000));
  const { revision: lost } = await world.done(store.write(put("lost")));
  expect((await world.done(older.store.write(put("kept")))).revision).toBeLessThan(lost);

  world.clock.setWall(-3_600_000);
  const seen: number[] = [];
  const writes: Promise<unknown>[] = [];
  spy(younger, () => {
    seen.push(store.revision, store.status().revision);
    if (writes.length > 3 || !younger.events.some(({ kind }) => kind === "yielded")) return;
    writes.push(store.write(put("new"), longCall).then(({ revision }) => seen.push(revision)));
  });
  world.split([]);
  await world.untilJoined(younger, 2);
  await world.done(Promise.all(writes));
  expect(Math.min(...seen)).toBe(lost);
  expect(heard).toMatchObject(["lost", restored]);
  const page = await world.done(store.range(all));
  expect(page.entries.map(({ key }) => key)).toEqual(["kept", "new"]);
  expect(page.revision).toBeLessThan(lost + 2000);
  await expect(world.done(store.renew(lease, { granted }))).rejects.toMatchObject(restored);
  // Its fence is lower than some that the other group has handed out.
  expect(await world.done(older.store.renew(lease))).toBe(0);
});

test("a write of format 3 does not follow its member into a group that is held at format 2", async () => {
  const world = new Stores();
  const { older, younger } = await world.twoGroups({}, { store: { formatMax: 2 } });
  const { store, replica } = younger;
  assert(replica !== undefined, "it has joined");
  await world.done(store.increment({ key: "n", by: 1 }));
  // No attempt gets anywhere before the member has changed its group.
  const away = new RaftError("unavailable", "there is no leader");
  const propose = vi.spyOn(replica, "propose").mockRejectedValue(away);
  const named = { ...longCall, idempotency: { kind: "once", key: "k" } } as const;
  const ends = Promise.allSettled(
    [longCall, named].map((options) => store.increment({ key: "n", by: 1 }, options)),
  );
  const apply = vi.spyOn(older.store.machine, "apply");
  world.split([]);
  await world.untilJoined(younger, 2);
  propose.mockRestore();
  const refused = { reason: { code: "unsupported_version", outcome: "not-applied" } };
  expect(await world.done(ends)).toMatchObject([refused, refused]);
  await world.run(500);
  const commands = apply.mock.calls.flatMap(([all]) =>
    all.map(({ data }) => decodeStoreCommand(data)),
  );
  expect(JSON.stringify(commands)).not.toContain('"increment"');
});

test("a write that waits for a read does not carry its session into another group", async () => {
  const world = new Stores();
  const { younger } = await world.twoGroups();
  const { store, replica } = younger;
  assert(replica !== undefined, "it has joined");
  const propose = vi.spyOn(replica, "propose");
  await world.done(store.write(put("old")));
  for (const isHeldBack of [true, false]) innerOf(replica).life?.setHeldBack(isHeldBack);
  const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
  const lateRead: typeof replica.read = (query) => resumed.then(() => replica.read(query));
  vi.spyOn(replica, "read").mockImplementationOnce(lateRead).mockImplementationOnce(lateRead);
  const writing = store.write(put("new"), longCall);
  await world.run(1);
  const idempotency = { kind: "command", session: 1, sequence: 1, floor: 1 } as const;
  const ownSession = store
    .write(put("own"), { ...longCall, idempotency })
    .catch((error: unknown) => error);
  await world.run(1);
  world.split([]);
  await world.untilJoined(younger, 2);
  await world.done(store.range(all));
  resume();
  await world.done(writing);
  expect(await world.done(ownSession)).toMatchObject({ code: "session_expired" });
  const [former, ...later] = propose.mock.calls
    .map(([bytes]) => decodeSessionCommand(Buffer.from(bytes)))
    .flatMap((command) => (command.kind === "command" ? [command.session] : []));
  // In this group, that id may belong to another member's session.
  expect(later).not.toContain(former);
});

longTest("survivors that continue share one bump, and then make the writes that wait", async () => {
  const world = new Stores();
  const voters = await world.ready(3);
  const survivors = await world.ready(2, { onLoss: "continue", lossWaitMs: 5000 });
  const { store } = at(survivors, 0);
  const heard = follow(await world.done(store.watch(all)));
  await world.done(store.write(put("kept")));
  await world.run(100);
  for (const voter of voters) world.kill(voter.pid);
  await world.run(4000);
  const lostAt = world.clock.wall();
  const named = { ...longCall, idempotency: { kind: "once", key: "k" } } as const;
  const writes = survivors.map((one) => one.store.write(put("new"), named));
  for (const { revision } of await world.done(Promise.all(writes))) {
    expect(revision).toBeGreaterThan(lostAt * 1000);
    expect(revision).toBe((store.status().restoredRevision ?? 0) + 1);
  }
  expect(heard).toMatchObject(["kept", restored]);
});
