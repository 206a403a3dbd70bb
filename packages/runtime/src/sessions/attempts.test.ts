import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { promiseJobsDone } from "../../test/promise-jobs.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { Scope } from "../time/scope.ts";
import { StopSignal } from "../time/stop-signal.ts";
import { Attempts } from "./attempts.ts";
import { type Proposer, submit } from "./submission.ts";

test("Attempts repeats a command until the deadline of its call", async () => {
  const clock = new ManualClock();
  const propose = vi
    .fn<Proposer["propose"]>()
    .mockRejectedValue(new RaftError("leadership_lost", ""));
  const attempts = new Attempts({ replica: { propose }, clock, retryMs: 20 });
  const made = attempts.make(() => new Uint8Array(), {
    deadline: clock.now() + 30,
    signal: undefined,
  });
  await promiseJobsDone();
  clock.advance(20);
  await expect(made).rejects.toMatchObject({ outcome: "unknown" });
  expect(propose.mock.calls.map(([, options]) => options?.timeoutMs)).toEqual([30, 10]);
});

test("Attempts does not pause beyond the deadline of a call", async () => {
  const clock = new ManualClock();
  const attempts = new Attempts({
    replica: { propose: () => expect.unreachable() },
    clock,
    retryMs: 20,
  });
  let isOver = false;
  void attempts.pause({ deadline: clock.now() + 5, signal: undefined }).then(() => (isOver = true));
  clock.advance(5);
  await promiseJobsDone();
  expect(isOver).toBe(true);
});

test("a command that waits to be repeated fails as soon as its replica has ended", async () => {
  const [clock, closing] = [new ManualClock(), new StopSignal()];
  const propose = () =>
    Promise.reject(new RaftError(closing.aborted ? "closed" : "leadership_lost", ""));
  const submitter = { replica: { propose }, handOver: propose, clock, closing, retryMs: 20 };
  const made = submit(submitter, () => new Uint8Array(), new Scope(clock, undefined, 1000));
  await promiseJobsDone();
  closing.abort();
  expect(clock.timerCount).toBe(0);
  await promiseJobsDone();
  clock.runDeferred();
  await expect(made).rejects.toMatchObject({ code: "leadership_lost", outcome: "unknown" });
});
