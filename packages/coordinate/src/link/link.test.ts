import { RaftError } from "@quorate/core";
import { type AbortSignalLike, Scope } from "@quorate/runtime";
import { expect, test } from "vitest";
import { MemoryGroup } from "../../../runtime/test/memory-group.ts";
import { LinkPair } from "../../test/link-pair.ts";

interface Api {
  echo(value: unknown): unknown;
  sleep(ms: number): string;
  fail(): void;
}

function setUp() {
  const time = new MemoryGroup(() => undefined);
  const pair = new LinkPair(time.clock);
  const [served, signals, warnings]: [unknown[], (AbortSignalLike | undefined)[], string[]] = [
    [],
    [],
    [],
  ];
  pair.member.serve<Api>({
    echo: ([value]) => {
      served.push(value);
      return value;
    },
    sleep: async ([ms], { signal }) => {
      signals.push(signal);
      await new Scope(time.clock, signal, 2 ** 30).pause("the time to pass", ms);
      return "slept";
    },
    fail: () => {
      throw new RaftError("busy", "not now");
    },
  });
  pair.application.watch(({ code }) => warnings.push(code));
  return { time, pair, remote: pair.application.remote<Api>(), served, signals, warnings };
}

test("all messages of a turn travel as one batch, and are handled in order", async () => {
  const { time, pair, remote, served } = setUp();
  const first = remote.call("echo", [1]);
  remote.tell("echo", [2]);
  await Promise.resolve();
  expect(await time.done(Promise.all([first, remote.call("echo", [3])]))).toEqual([1, 3]);
  expect([served, pair.toMember.sentCount, pair.toApplication.sentCount]).toEqual([
    [1, 2, 3],
    1,
    1,
  ]);
});

test("a large batch leaves before its turn ends", () => {
  const { pair, remote } = setUp();
  remote.tell("echo", [new Uint8Array(2 ** 20)]);
  expect(pair.toMember.sentCount).toBe(1);
});

test("a question follows the calls before it, and throws what its handler throws", () => {
  const { remote, served } = setUp();
  remote.tell("echo", [1]);
  expect([remote.ask("echo", [2]), served]).toEqual([2, [1, 2]]);
  expect(() => remote.ask("fail", [])).toThrow("busy: not now");
});

test("questions block once for a side that is silent, and take no late reply for theirs", async () => {
  const { time, pair, remote } = setUp();
  const resume = pair.toMember.stall();
  for (const value of [1, 2]) {
    expect(() => remote.ask("echo", [value])).toThrow("has not responded");
  }
  expect(pair.timeoutCount).toBe(1);
  resume();
  await time.settle();
  expect(remote.ask("echo", [3])).toBe(3);
});

test("calls with one signal share one on the other side, and are aborted with its reason", async () => {
  const { time, remote, signals } = setUp();
  const aborter = new AbortController();
  const calls = [1, 2].map(() =>
    remote.call("sleep", [1000], aborter.signal).catch((error: unknown) => error),
  );
  const other = remote.call("sleep", [1000], new AbortController().signal);
  await time.settle();
  const reason = { any: "object" };
  aborter.abort(reason);
  const [error] = await time.done(Promise.all(calls));
  expect(error).toMatchObject({ code: "aborted", outcome: "not-applied" });
  expect((error as Error).cause).toBe(reason);
  expect([new Set(signals).size, await time.done(other)]).toEqual([2, "slept"]);
});

test("a call that cannot be packed rejects, and spares the others", async () => {
  const { time, remote } = setUp();
  const circle: unknown[] = [];
  circle.push(circle);
  const other = remote.call("echo", [1]);
  await expect(remote.call("echo", [circle])).rejects.toThrow("invalid_argument");
  expect(await time.done(other)).toBe(1);
});

test("a long call is left to the side that serves it, as long as that side responds", async () => {
  const { time, remote, warnings } = setUp();
  expect([await time.done(remote.call("sleep", [60_000])), warnings]).toEqual(["slept", []]);
});

test("calls to a silent side are given up with a warning, unless they may take any time", async () => {
  const { time, pair, remote, warnings } = setUp();
  const resume = pair.toMember.stall();
  const waiting = remote.waitFor("echo", [1]);
  const beganAt = time.clock.now();
  await expect(time.done(remote.call("echo", [2]))).rejects.toMatchObject({
    code: "deadline_exceeded",
    outcome: "unknown",
  });
  expect([time.clock.now() - beganAt, warnings]).toEqual([11_000, ["deadline_exceeded"]]);
  resume();
  expect(await time.done(Promise.all([waiting, remote.call("echo", [3])]))).toEqual([1, 3]);
});

test("the time in which this side is blocked does not count as silence of the other", async () => {
  const { time, pair, remote } = setUp();
  const resume = pair.toApplication.stall();
  const call = remote.call("echo", [1]);
  await time.settle();
  time.clock.pause(60_000);
  resume();
  expect(await time.done(call)).toBe(1);
});

test("at the end of a link, pending calls have an unknown outcome, and later ones are refused", async () => {
  const { time, pair, remote } = setUp();
  const calls = [remote.call("sleep", [1000]), remote.waitFor("sleep", [1000])];
  await time.settle();
  pair.application.end(new RaftError("closed", "the store is closed"));
  const outcomes = await Promise.allSettled([...calls, remote.call("echo", [1])]);
  expect(outcomes).toMatchObject([
    { reason: { code: "stopped", outcome: "unknown" } },
    { reason: { code: "closed" } },
    { reason: { code: "closed", outcome: "not-applied" } },
  ]);
});

test("a getter of an argument may use the link", async () => {
  const { time, remote } = setUp();
  const calls = [remote.call("echo", [1])];
  const argument = {
    get asked(): unknown {
      calls.push(remote.call("echo", [2]));
      return remote.ask("echo", [3]);
    },
  };
  calls.push(remote.call("echo", [argument]));
  expect(await time.done(Promise.all(calls))).toEqual([1, 2, { asked: 3 }]);
});

test("notices for a side that is blocked are dropped beyond a limit", async () => {
  const { time, pair, remote, served } = setUp();
  for (let count = 0; count < 10_100; count++) remote.notify("echo", [count]);
  await time.settle();
  remote.notify("echo", ["later"]);
  await time.settle();
  expect([served.length, served.at(-1), pair.member.isIdle]).toEqual([10_001, "later", true]);
});
