import { at } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { restoreOf } from "../src/admin/restore.ts";
import { encodeStoreCommand } from "../src/format/command.ts";
import { encodePlainCommand } from "../src/format/plain.ts";
import { encodeNumbers } from "../src/format/question.ts";
import { untilBumped } from "../src/member/member.ts";
import { MemberParts } from "../src/member/parts.ts";
import { bumpedRevision } from "../src/model/bump.ts";
import { backUp, restore, restoredDisk } from "./backups.ts";
import { Members } from "./members.ts";

const put = (key: string, lease?: string) => ({ kind: "put", key, value: "v", lease }) as const;
const restored = { code: "compacted", wasRestored: true };
const lease = "00000000000000a1";

/** A group with the key `kept`, its backup, and the revisions of that key and of a later write to it. */
async function lostGroup(options: Parameters<typeof Members.ready>[0] = {}) {
  const old = await Members.ready(options);
  const { store } = old.leader;
  await old.done(store.grant(lease, 10_000));
  await old.done(store.write(put("leased", lease)));
  const { revision: kept } = await old.done(store.write(put("kept")));
  const backup = await backUp(old);
  const { revision: lost } = await old.done(store.write(put("kept")));
  return { old, backup, kept, lost };
}

test("a revision is bumped to the time of day, or by a large step if the clock must be wrong", () => {
  const now = Date.UTC(2026, 0, 1);
  expect(bumpedRevision(7, now)).toBe(now * 1000);
  expect(bumpedRevision(now * 1000 + 7, now + 1)).toBe((now + 1) * 1000);
  for (const revision of [7, now * 1000]) {
    for (const wallMs of [0, 10_000, Date.UTC(2200, 0, 1), Number.MAX_SAFE_INTEGER]) {
      expect(bumpedRevision(revision, wallMs) - revision).toBeGreaterThanOrEqual(2 ** 40);
      expect(bumpedRevision(revision, wallMs) - revision).toBeLessThan(2 ** 41);
    }
  }
  expect(bumpedRevision(now * 1000, now - 5000)).toBeGreaterThan(now * 1000 + 2 ** 40);
  expect(bumpedRevision(7, 20_000)).toBe(bumpedRevision(7, 10_000) + 10_000_000);
  expect(bumpedRevision(7, Date.UTC(2199, 11, 31))).toBeLessThan(2 ** 53 - 2 ** 50);
});

longTest(
  "a restored group serves nothing before its bump, and its members agree after it",
  async () => {
    const { old, backup, kept, lost } = await lostGroup();
    const members = await restore(old, backup, {}, [1]);
    const { store } = at(members.all, 0);
    const local = { consistency: "local", timeoutMs: 60_000 } as const;
    const calls = [store.range({ key: "kept" }, local), store.write(put("new"), local)] as const;
    await expect(members.done(untilBumped(store, {}) ?? Promise.resolve())).rejects.toThrow(
      "is a majority of it running?",
    );
    for (const id of [2, 3]) await members.start(id, {}, await restoredDisk(id, backup));
    const [page, written] = await members.done(Promise.all(calls));
    expect(page.entries).toMatchObject([{ value: "v", modRevision: kept }]);
    expect(page.revision).toBeGreaterThan(lost);
    expect(written.revision).toBe(page.revision + 1);
    await members.run(100);
    expect(new Set(members.all.map((one) => one.store.machine.digest().join())).size).toBe(1);

    for (const id of [1, 2, 3]) await members.start(id);
    const again = await members.done(at(members.all, 0).store.write(put("new")));
    expect(again.revision).toBe(written.revision + 1);
  },
);

test("whoever names a revision from before a restore is told of it", async () => {
  const { old, backup, kept, lost } = await lostGroup();
  const members = await restore(old, backup);
  const { store } = at(members.all, 0);
  const refuses = (call: Promise<unknown>) =>
    expect(members.done(call)).rejects.toMatchObject(restored);
  for (const revision of [kept, lost, lost + 1_000_000]) {
    await refuses(store.watch({ key: "other", from: revision + 1 }).then((watch) => watch.next()));
    await refuses(store.range({ key: "kept", revision }));
    await refuses(store.write({ kind: "range", key: "kept", revision }));
  }
  await refuses(store.range({ key: "kept" }, { atLeast: lost }));
  await refuses(store.range({ key: "kept" }, { atLeast: lost, consistency: "local" }));
  const { revision } = await members.done(store.range({ key: "kept" }, { atLeast: kept }));
  const setIf = async (operand: number): Promise<unknown> => {
    const comparisons = [{ key: "kept", target: "modRevision", is: "=", operand }] as const;
    const operation = {
      kind: "transaction",
      comparisons,
      success: [put("kept")],
      failure: [],
    } as const;
    return (await members.done(store.write(operation))).result;
  };
  expect(await setIf(lost)).toMatchObject({ succeeded: false });
  expect(await setIf(kept)).toMatchObject({ succeeded: true });
  expect(await setIf(lost)).toMatchObject({ succeeded: false });
  await members.done(store.compact(revision + 1));
  await refuses(store.range({ key: "kept", revision: lost }));
  await expect(members.done(store.range({ key: "kept", revision }))).rejects.toMatchObject({
    code: "compacted",
    wasRestored: false,
  });
});

test("a watch on a member that applies the bump ends there", async () => {
  const members = await Members.ready();
  const { store, replica } = members.leader;
  const watch = await members.done(store.watch({ key: "quiet" }));
  await members.done(watch.next());
  const bump = { kind: "bump", index: 2, wallMs: members.clock.wall() } as const;
  await members.done(replica.propose(encodeStoreCommand([bump])));
  await expect(members.done(watch.next())).rejects.toMatchObject(restored);
});

test("a lease from before a restore cannot be renewed, and keeps its keys until it runs out", async () => {
  const { old, backup, kept } = await lostGroup();
  const members = await restore(old, backup);
  const { store } = at(members.all, 0);
  const count = async () => (await members.done(store.range({ key: "leased" }))).entries.length;
  expect(await members.done(store.renew(lease))).toBe(0);
  const told = store.renew(lease, { granted: kept });
  await expect(members.done(told)).rejects.toMatchObject(restored);
  expect(await count()).toBe(1);
  await members.run(11_000);
  expect(await count()).toBe(0);
  const { revision: granted } = await members.done(store.grant(lease, 500));
  expect(await members.done(store.renew(lease, { granted }))).toBe(500);
});

test("after a restore, a held lease lasts its whole time, and an unheld one the rest", async () => {
  const old = await Members.ready();
  const { store } = old.leader;
  await old.done(store.grant(lease, 8000));
  await old.done(store.grant("00000000000000b2", 8000, { isHeld: false }));
  await old.run(7000);
  const members = await restore(old, await backUp(old));
  await members.run(7500);
  expect(await members.done(members.leader.store.leases("", 10))).toEqual([lease]);
});

test("a group that is held at format 2 is bumped, and has a snapshot for the earlier version", async () => {
  const { old, backup, lost } = await lostGroup({ formatMax: 2 });
  const members = await restore(old, backup, { formatMax: 2 });
  const { revision } = await members.done(at(members.all, 0).store.write(put("new")));
  expect(revision).toBeGreaterThan(lost + 1_000_000);
  await members.run(1000);
  for (const { store, replica } of members.all) {
    expect(store.machine.format).toBe(2);
    expect(replica.status().snapshotIndex).toBeGreaterThan(backup.index);
  }
});

test("a group that is held at format 1 serves, and is bumped when it gets revisions", async () => {
  const old = await Members.ready({ formatMax: 1 });
  const command = encodePlainCommand({
    kind: "put",
    key: Uint8Array.of(97),
    value: Uint8Array.of(1),
  });
  await old.done(old.leader.replica.propose(command));
  const members = await restore(old, await backUp(old), { formatMax: 1 });
  expect(untilBumped(at(members.all, 0).store, {})).toBeUndefined();
  await members.run(4000);
  const began = members.clock.wall();
  for (const id of [1, 2, 3]) await members.start(id);
  const page = await members.done(at(members.all, 0).store.range({ key: "a" }));
  expect(page.entries).toHaveLength(1);
  expect(page.revision).toBeGreaterThanOrEqual(began * 1000);
});

test("with a member that would stop at the bump, the group goes on without it, and says so", async () => {
  const { old, backup, kept } = await lostGroup({ formatMax: 2 });
  const { answer } = MemberParts.prototype;
  using _ = vi.spyOn(MemberParts.prototype, "answer").mockImplementation(function (
    this: MemberParts,
    request,
  ) {
    const isOld = this.group.node.id === 3 && request[0] === 0;
    return isOld ? Promise.resolve(encodeNumbers([2])) : answer.call(this, request);
  });
  const warn = vi.fn<(error: Error) => void>();
  const members = await restore(old, backup, { formatMax: 2 }, [3]);
  const { store } = await members.start(1, { formatMax: 2, warn }, await restoredDisk(1, backup));
  expect((await members.done(store.write(put("new")))).revision).toBe(kept + 1);
  expect(restoreOf(store.admin)).toBeUndefined();
  await members.run(1000);
  expect(warn.mock.calls.map(([{ message }]) => message)).toEqual([
    expect.stringMatching(/node 3 .* used again.*restore again/),
  ]);
});

test("a restored group begins although its members take a second to answer one another", async () => {
  const { old, backup, lost } = await lostGroup();
  const { answer } = MemberParts.prototype;
  using _ = vi.spyOn(MemberParts.prototype, "answer").mockImplementation(async function (
    this: MemberParts,
    request,
  ) {
    await new Promise<void>((resolve) => void this.group.clock.setTimer(1000, resolve));
    return answer.call(this, request);
  });
  const members = await restore(old, backup);
  const written = at(members.all, 0).store.write(put("new"), { timeoutMs: 10_000 });
  expect((await members.done(written)).revision).toBeGreaterThan(lost + 1_000_000);
});
