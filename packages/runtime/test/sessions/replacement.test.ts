import { RaftError } from "@quorate/core";
import { decodeSessionCommand, type Proposer, ReplicaSession, Scope } from "@quorate/runtime";
import { expect, test } from "vitest";
import { encodeSessionResult } from "../../src/sessions/result.ts";
import { MemoryGroup } from "../memory-group.ts";

/** A session that its group has forgotten. The group answers after 50 ms, and `onOpen` sees openings. */
async function forgotten(onOpen: () => unknown = () => {}, inFlightCountMax = Infinity) {
  const time = new MemoryGroup(() => {}, { stepMs: 5 });
  const { clock } = time;
  const applied: string[] = [];
  let lastIndex = 0;
  const proposer: Proposer = {
    async propose(bytes) {
      const command = decodeSessionCommand(bytes);
      if (command.kind === "open" && lastIndex > 0) await onOpen();
      await new Scope(clock).sleep(50);
      const index = ++lastIndex;
      if (command.kind !== "command") {
        return { index, result: encodeSessionResult({ kind: "done" }) };
      }
      if (command.session === 1) return { index, result: encodeSessionResult({ kind: "expired" }) };
      applied.push(Buffer.from(command.command).toString());
      return { index, result: encodeSessionResult({ kind: "applied", result: new Uint8Array() }) };
    },
  };
  const opening = new ReplicaSession(proposer, undefined, { clock }, { inFlightCountMax }).open();
  return { time, applied, session: await time.done(opening) };
}

test.each([1, Infinity])("commands keep their order, with up to %d in flight", async (countMax) => {
  const { time, applied, session } = await forgotten(undefined, countMax);
  const calls = [];
  for (const command of "abc") {
    calls.push(session.propose(command));
    await time.run(30);
  }
  await time.done(Promise.all(calls));
  expect(applied.join("")).toBe("abc");
});

test("commands that wait for a place are refused while they have time left", async () => {
  const { time, applied, session } = await forgotten(undefined, 1);
  const calls = Array.from({ length: 30 }, () => session.propose("a", { timeoutMs: 1000 }));
  const ends = await time.done(Promise.allSettled(calls));
  // Each must have an eighth of its timeout left, besides the 50 ms that it takes.
  expect(applied).toHaveLength(15);
  for (const end of ends.slice(15)) expect(end).toMatchObject({ reason: { code: "busy" } });
});

test("an opening that is lost is repeated in time for the call that waits", async () => {
  let count = 0;
  const { time, applied, session } = await forgotten(() => count++ === 0 && new Promise(() => {}));
  await time.done(session.propose("a", { timeoutMs: 1000 }));
  expect(applied).toEqual(["a"]);
});

test("an opening goes on while any call waits, and ends with the last", async () => {
  let count = 0;
  const { time, session } = await forgotten(() => {
    count += 1;
    throw new RaftError("unavailable", "there is no leader");
  });
  const callers = [new AbortController(), new AbortController()];
  const calls = Promise.allSettled(callers.map(({ signal }) => session.propose("a", { signal })));
  await time.run(100);
  const goesOn = [];
  for (const caller of callers) {
    caller.abort();
    await time.run(100);
    count = 0;
    await time.run(100);
    goesOn.push(count > 0);
  }
  expect(goesOn).toEqual([true, false]);
  const aborted = { reason: { code: "aborted", outcome: "not-applied" } };
  expect(await calls).toMatchObject([aborted, aborted]);
});

test("a command is unavailable if the group refuses to replace its session", async () => {
  const { time, session } = await forgotten(() =>
    Promise.reject(new RaftError("busy", "it is full")),
  );
  await expect(time.done(session.propose("a"))).rejects.toMatchObject({ code: "unavailable" });
});
