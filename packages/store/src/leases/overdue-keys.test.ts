import { at, RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Members } from "../../test/members.ts";
import { Group } from "../group/group.ts";
import { OverdueKeys } from "./overdue-keys.ts";

const put = { kind: "put", key: "a", value: new Uint8Array() } as const;
const expire = { ...put, keepValue: true, ttlMs: 60_000 };

/** A follower of a group that has the key, and a spy on the leader's answers. */
async function groupWithKey() {
  const members = await Members.ready();
  const { store, replica } = at(members.followers, 0);
  await members.done(store.write(put));
  const answer = vi.spyOn(OverdueKeys.prototype, "answer");
  onTestFinished(() => answer.mockRestore());
  return { members, store, replica, answer };
}

test("a leader that is too old for the question is asked once, and holds up no write", async () => {
  const { members, store, answer } = await groupWithKey();
  answer.mockRejectedValue(new RaftError("malformed", ""));
  for (let count = 0; count < 2; count++) await members.done(store.write(expire));
  expect(answer).toHaveBeenCalledOnce();
});

test("a hasty write that gives up on the answer does not spare a later one the wait", async () => {
  const { members, store, answer } = await groupWithKey();
  answer.mockReturnValueOnce(new Promise(() => {}));
  await members.done(store.write(expire, { timeoutMs: 100 }));
  for (let count = 0; count < 2; count++) await members.done(store.write(expire));
  expect(answer).toHaveBeenCalledTimes(2);
});

test("a leader that never answers holds up writes for one second of its term", async () => {
  const { members, store, answer } = await groupWithKey();
  answer.mockReturnValue(new Promise(() => {}));
  for (let count = 0; count < 5; count++) {
    await members.done(store.write(expire, { timeoutMs: 800 }));
  }
  expect(answer).toHaveBeenCalledTimes(3);
});

test("a follower need not have caught up to ask", async () => {
  const { members, store, replica } = await groupWithKey();
  const read = vi.spyOn(replica, "read");
  await members.done(store.write(expire));
  expect(read).not.toHaveBeenCalled();
});

test("a member whose disk is full says so, and does not wait for the leader", async () => {
  const { members, store, answer } = await groupWithKey();
  const full = new RaftError("disk_full", "the disk is full");
  using _refusal = vi.spyOn(Group.prototype, "diskRefusal").mockReturnValue(full);
  await expect(members.done(store.write(expire))).rejects.toBe(full);
  expect(answer).not.toHaveBeenCalled();
});

longTest(
  "at most 65,536 entries wait for the answer, and those that give up make room",
  async () => {
    const { members, store } = await groupWithKey();
    const gaveUp = new RaftError("unavailable", "there is no leader");
    let giveUp = (): void => {};
    const waiting = new Promise<void>((_, reject) => (giveUp = () => reject(gaveUp)));
    const untilGone = vi.spyOn(OverdueKeys.prototype, "untilGone").mockReturnValue(waiting);
    onTestFinished(() => untilGone.mockRestore());
    // A write that returns a value has an entry to itself.
    const write = () => store.write({ previous: true, ...expire }).catch((error: unknown) => error);
    const queued = Array.from({ length: 65_536 }, write);
    const excess = write();
    giveUp();
    expect(await members.done(excess)).toMatchObject({ code: "busy", outcome: "not-applied" });
    expect([...new Set(await Promise.all(queued))]).toEqual([gaveUp]);
    untilGone.mockRestore();
    expect(await members.done(write())).toMatchObject({ result: { kind: "put" } });
  },
);
