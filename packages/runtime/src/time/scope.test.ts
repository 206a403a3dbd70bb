import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { retrying } from "./routine.ts";
import { Scope } from "./scope.ts";
import { StopSignal } from "./stop-signal.ts";
import { WaitQueue } from "./wait-queue.ts";

const never = new Promise<never>(() => {});
const backoff = { firstMs: 10, longestMs: 30 };

function newCall() {
  const [clock, signal, closing] = [new ManualClock(), new StopSignal(), new StopSignal()];
  const scope = Scope.ofCall(clock, { signal }, 100, { name: "the host", signal: closing });
  const ends = {
    deadline: () => clock.advance(100),
    signal: () => signal.abort(),
    owner: () => closing.abort(),
    stop: () => scope.stop(),
  };
  return { clock, signal, closing, scope, ends };
}

/** A clock whose timers fire without delay, and which records how they are set. */
function eagerClock() {
  const timer = { cancel() {}, setRoutine: vi.fn<() => void>(), keepAlive: vi.fn<() => void>() };
  const delays: number[] = [];
  const setTimer = (ms: number, callback: () => void): typeof timer => {
    delays.push(ms);
    void Promise.resolve().then(callback);
    return timer;
  };
  return { now: () => 0, setTimer, timer, delays };
}

test.each([
  ["deadline", "unavailable", "not-applied"],
  ["deadline", "deadline_exceeded", "unknown"],
  ["signal", "aborted", "not-applied"],
  ["signal", "aborted", "unknown"],
  ["owner", "closed", "not-applied"],
  ["owner", "stopped", "unknown"],
  ["stop", "closed", "not-applied"],
] as const)("a call that is ended by its %s fails with %s, %s", async (end, code, outcome) => {
  const { clock, scope, ends } = newCall();
  scope.mayHaveApplied = outcome === "unknown";
  const failing = [scope.wait("a leader", never), scope.pause("a leader", 500)];
  const quiet = [scope.sleep(500), scope.within(500, never)];
  ends[end]();
  const failure = { reason: { code, outcome } };
  expect(await Promise.allSettled(failing)).toMatchObject([failure, failure]);
  expect(clock.timerCount).toBe(0);
  expect(await Promise.all(quiet)).toEqual([undefined, undefined]);
});

test("a timeout that is the rest of another is shown in whole milliseconds", async () => {
  const clock = new ManualClock();
  const scope = new Scope(clock, undefined, 4999.984643000003);
  const waiting = scope.wait("a leader", never);
  clock.advance(5000);
  await expect(waiting).rejects.toThrow("waited 5000 ms for a leader");
  expect(() => scope.leftToWrite()).toThrow(": 5000 ms passed");
});

test("after the deadline, a call may still read, but begins no write", () => {
  const { clock, scope } = newCall();
  clock.advance(60);
  expect(scope.leftToWrite().timeoutMs).toBe(40);
  clock.advance(40);
  expect(scope.left.timeoutMs).toBe(1);
  expect(() => scope.leftToWrite()).toThrow(
    expect.objectContaining({ code: "unavailable", outcome: "not-applied" }),
  );
});

test("a step that succeeds at once leaves no timer, listener or subscription", async () => {
  const { clock, scope, signal, closing } = newCall();
  const removals = [signal, closing].map((each) => vi.spyOn(each, "removeEventListener"));
  const unsubscribe = vi.fn<() => void>();
  const result = await scope.wait<number>("a number", (resolve) => {
    resolve(7);
    return unsubscribe;
  });
  expect([result, clock.timerCount]).toEqual([7, 0]);
  for (const cleanup of [unsubscribe, ...removals]) expect(cleanup).toHaveBeenCalledOnce();
});

test("an aborted task rejects with the signal's reason, and begins no step", async () => {
  const signal = Object.assign(new StopSignal(), { aborted: true, reason: new Error("enough") });
  const scope = new Scope(new ManualClock(), signal);
  const subscribe = vi.fn<() => () => void>();
  await expect(scope.wait("an event", subscribe)).rejects.toBe(signal.reason);
  await expect(scope.wait("a step", Promise.reject(new Error("late")))).rejects.toBe(signal.reason);
  expect(subscribe).not.toHaveBeenCalled();
});

test("wake ends only sleeps, and only the next idle remembers it", async () => {
  const clock = new ManualClock();
  const scope = new Scope(clock);
  void Promise.all([scope.sleep(10), scope.sleep(10), scope.within(10, never)]);
  scope.wake();
  expect(clock.timerCount).toBe(1);
  void scope.sleep(10);
  await scope.idle(10);
  void scope.idle(10);
  expect(clock.timerCount).toBe(3);
});

test("a sleep keeps the process alive unless it is told not to", async () => {
  const clock = eagerClock();
  await new Scope(clock).sleep(1);
  await new Scope(clock).sleep(1, { keepAlive: false });
  expect(clock.timer.keepAlive.mock.calls).toEqual([[false]]);
});

test("retry backs off after transient errors, and passes on any other", async () => {
  const clock = eagerClock();
  const codes = ["busy", "unavailable", "not_leader"] as const;
  const attempt = () => Promise.reject(new RaftError(codes[clock.delays.length] ?? "removed", ""));
  await expect(new Scope(clock).retry(attempt, backoff)).rejects.toMatchObject({ code: "removed" });
  expect(clock.delays).toEqual([10, 20, 30]);
  expect(clock.timer.setRoutine).toHaveBeenCalledWith(retrying);
});

test("a retry that ends remembers that an attempt may have taken effect", async () => {
  const { scope, ends } = newCall();
  const retried = scope.retry(() => Promise.reject(new RaftError("leadership_lost", "")), backoff);
  ends.signal();
  await expect(retried).rejects.toMatchObject({ code: "aborted", outcome: "unknown" });
});

test("a queue serves its waiters in order, and skips one that has given up", async () => {
  const [queue, calls] = [new WaitQueue(), [newCall(), newCall(), newCall()]];
  const waits = calls.map(({ scope }) => scope.until("a turn", queue, () => "served"));
  calls[0]?.ends.deadline();
  queue.notify(1);
  queue.fail("failed");
  expect(await Promise.allSettled(waits)).toMatchObject([
    { reason: { message: "unavailable: waited 100 ms for a turn" } },
    { value: "served" },
    { reason: "failed" },
  ]);
  expect(queue.count).toBe(0);
});

test("a full queue refuses a waiter, which leaves no timer", async () => {
  const [queue, { clock, scope }] = [new WaitQueue(), newCall()];
  const ignore = vi.fn<() => void>();
  while (queue.count < 65_536) queue.add(ignore, ignore, ignore);
  const refused = scope.until("a turn", queue, ignore);
  clock.advance(10);
  await expect(refused).rejects.toMatchObject({ code: "busy" });
  expect(clock.timerCount).toBe(0);
});
