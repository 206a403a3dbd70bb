import { at, RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { Members } from "../../test/members.ts";
import { OverdueKeys } from "./overdue-keys.ts";

test("a leader that is too old for the question is asked once, and holds up no write", async () => {
  const members = await Members.ready();
  const { store } = at(members.followers, 0);
  const put = { kind: "put", key: "a", value: new Uint8Array() } as const;
  await members.done(store.write(put));
  const answer = vi
    .spyOn(OverdueKeys.prototype, "answer")
    .mockRejectedValue(new RaftError("malformed", ""));
  onTestFinished(() => answer.mockRestore());
  for (const ttlMs of [5000, 6000]) {
    await members.done(store.write({ ...put, keepValue: true, ttlMs }));
  }
  expect(answer).toHaveBeenCalledOnce();
});
