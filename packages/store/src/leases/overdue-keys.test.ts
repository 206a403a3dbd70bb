import { at, RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { Members } from "../../test/members.ts";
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
