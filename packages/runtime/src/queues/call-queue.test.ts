import { expected, RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { MemoryGroup } from "../../test/memory-group.ts";
import { Scope } from "../time/scope.ts";
import { CallQueue, type CallQueueOptions } from "./call-queue.ts";
import { OverloadReporter } from "./overload-reporter.ts";

interface Call {
  leftMs?: number;
  tookMs?: number;
  error?: RaftError;
}

/** A queue in front of a server that takes `costMs` for each call of 64 KiB, and is `distanceMs` away. */
function served(costMs: number, distanceMs = 0, options?: CallQueueOptions) {
  const time = new MemoryGroup(() => {}, { stepMs: 10 });
  const { clock } = time;
  const queue = new CallQueue(clock, options);
  const server = { freeAt: 0 };
  const caller = { timeoutMs: 5000 };
  const calls: Call[] = [];
  const started: Call[] = [];
  const call = async (isEssential = false, signal?: AbortSignal): Promise<Call> => {
    const [made, scope, madeAt] = [
      {} as Call,
      new Scope(clock, signal, caller.timeoutMs),
      clock.now(),
    ];
    const start = (): Promise<void> => {
      made.leftMs = scope.leftMs;
      started.push(made);
      server.freeAt = Math.max(server.freeAt, clock.now()) + costMs;
      return new Scope(clock).sleep(server.freeAt + distanceMs - clock.now());
    };
    calls.push(made);
    await queue
      .run(65_536, scope, start, isEssential)
      .catch((error: unknown) => (made.error = expected(error)));
    made.tookMs = clock.now() - madeAt;
    return made;
  };
  const burst = (count: number) => Promise.all(Array.from({ length: count }, () => call()));
  const offer = async (perSecond: number, ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 20) {
      void burst(perSecond / 50);
      await time.run(20);
    }
  };
  const refused = () => calls.filter(({ error }) => error !== undefined);
  return { time, queue, server, caller, calls, started, call, burst, offer, refused };
}

test("an overload is served at the full rate, in order and in time, and the rest is refused", async () => {
  const onOverload = vi.fn<() => void>();
  const { time, calls, started, call, offer, refused } = served(20, 0, {
    reporter: new OverloadReporter(onOverload),
  });
  await offer(250, 12_000);
  expect(started.length).toBeGreaterThanOrEqual(600);
  // Without the refusals on arrival, the calls of more than three seconds would be waiting.
  expect(calls.filter(({ tookMs }) => tookMs === undefined).length).toBeLessThan(300);
  await time.run(5000);
  expect(started).toEqual(calls.filter(({ error }) => error === undefined));
  expect(Math.min(...started.map(({ leftMs = 0 }) => leftMs))).toBeGreaterThan(1000);
  // A call starts with a second left, and may spend two thirds of that in flight.
  expect(Math.max(...started.map(({ tookMs = Infinity }) => tookMs))).toBeLessThan(4700);
  const errors = new Set(refused().map(({ error }) => error));
  expect(errors.size).toBeLessThan(refused().length / 3);
  for (const error of errors) {
    expect([error?.code, error?.outcome]).toEqual(["busy", "not-applied"]);
  }
  expect(onOverload).toHaveBeenCalled();
  expect((await time.done(call())).tookMs).toBeLessThanOrEqual(30);
});

test("a queue that keeps refusing calls with a short timeout says for how long", async () => {
  const onOverload = vi.fn<(refusingMs?: number) => void>();
  const { caller, offer } = served(20, 0, { reporter: new OverloadReporter(onOverload) });
  caller.timeoutMs = 150;
  await offer(100, 5000);
  const times = onOverload.mock.calls.map(([refusingMs = 0]) => refusingMs);
  expect(Math.max(...times)).toBeGreaterThan(3000);
});

longTest("an overload of calls with a long timeout is over within five seconds too", async () => {
  const { time, caller, call, offer } = served(20);
  caller.timeoutMs = 10_000;
  await offer(150, 16_000);
  await time.run(5000);
  expect((await time.done(call())).tookMs).toBeLessThanOrEqual(30);
});

test("on a narrow path, less stays in flight than at first", async () => {
  const { time, started, offer } = served(300);
  await offer(50, 15_000);
  await time.run(10_000);
  // Sixteen calls start at once, and five more before an answer has shown the queue.
  const later = started.slice(21).map(({ tookMs = Infinity }) => tookMs);
  expect(later.length).toBeGreaterThan(30);
  expect(Math.max(...later)).toBeLessThan(5000);
});

longTest(
  "callers that share a narrow link get through after their first calls have timed out",
  async () => {
    const time = new MemoryGroup(() => {}, { stepMs: 10 });
    const queue = new CallQueue(time.clock);
    const sending = new Set<{ leftBytes: number; scope: Scope; end(error?: RaftError): void }>();
    const outcomes: string[] = [];
    const call = (): void => {
      const scope = new Scope(time.clock, undefined, 5000);
      const start = () =>
        new Promise<void>((resolve, reject) => {
          sending.add({
            leftBytes: 65_536,
            scope,
            end: (error) => (error ? reject(error) : resolve()),
          });
        });
      void queue
        .run(65_536, scope, start)
        .then(
          () => "ok",
          (error: unknown) => expected(error).code,
        )
        .then((outcome) => outcomes.push(outcome) && call());
    };
    for (let count = 0; count < 16; count++) call();
    // The link carries 1 Mbit/s, which is 114 calls in a minute.
    for (let ms = 0; ms < 60_000; ms += 50) {
      const shareBytes = (50 * 125) / sending.size;
      for (const one of [...sending]) {
        one.leftBytes -= shareBytes;
        if (one.leftBytes > 0 && !one.scope.isOverdue()) continue;
        sending.delete(one);
        one.end(one.leftBytes > 0 ? new RaftError("deadline_exceeded", "no answer") : undefined);
      }
      await time.run(50);
    }
    expect(outcomes.filter((outcome) => outcome === "ok").length).toBeGreaterThan(85);
    expect(outcomes.filter((outcome) => outcome === "deadline_exceeded").length).toBeLessThan(25);
  },
);

test("one call that hangs does not hold up an overloaded queue", async () => {
  const { queue, started, offer } = served(20);
  void queue.runNow(0, () => new Promise(() => {}));
  await offer(150, 20_000);
  expect(started.length).toBeGreaterThan(950);
});

test("essential calls outlast an overload, and pass no other call", async () => {
  const { time, calls, started, call, offer } = served(20);
  await offer(250, 6000);
  const essential = Promise.all(Array.from({ length: 10 }, () => call(true)));
  await offer(250, 5000);
  expect((await time.done(essential)).filter(({ error }) => error)).toEqual([]);
  expect(started).toEqual(calls.filter(({ leftMs }) => leftMs !== undefined));
});

test.each([
  ["a slow server", 10, 0, 370],
  ["a distant server", 0.5, 300, 2000],
])("a burst at %s completes", async (_, costMs, distanceMs, count) => {
  const { time, burst, refused } = served(costMs, distanceMs);
  await time.done(burst(count));
  expect(refused()).toEqual([]);
});

test("callers that wait for each answer are not refused", async () => {
  const { time, call, refused } = served(20);
  const caller = async (): Promise<void> => {
    for (let count = 0; count < 4; count++) await call();
  };
  await time.done(Promise.all(Array.from({ length: 180 }, caller)));
  expect(refused()).toEqual([]);
});

test("calls outlast an election, and are unavailable in a longer outage", async () => {
  const { time, server, offer, refused } = served(2);
  server.freeAt = time.clock.now() + 4200;
  await offer(100, 6000);
  expect(refused()).toEqual([]);
  server.freeAt = time.clock.now() + 60_000;
  await offer(100, 9000);
  expect(new Set(refused().map(({ error }) => error?.code))).toEqual(new Set(["unavailable"]));
});

test("a call that is aborted, or whose queue fails, never starts", async () => {
  const { time, queue, call, started } = served(100, 0, { inFlightCountMax: 1 });
  const caller = new AbortController();
  const calls = Promise.all([call(), call(false, caller.signal), call()]);
  caller.abort();
  queue.fail(new RaftError("closed", "it is closed"));
  expect((await time.done(calls)).slice(1)).toMatchObject([
    { error: { code: "aborted", outcome: "not-applied" } },
    { error: { code: "closed" } },
  ]);
  expect(started).toHaveLength(1);
});

test("queues on one path divide what may be in flight before any answer", () => {
  const path = { userCount: 0 };
  const queues = Array.from({ length: 8 }, () => served(100, 0, { path }));
  for (let count = 0; count < 20; count++) for (const { call } of queues) void call();
  expect(queues.flatMap(({ started }) => started)).toHaveLength(16);
});

test("the size of all calls has a limit, and a caller that retries at once lets time pass", async () => {
  const { time, queue, call } = served(1);
  void queue.runNow(2 ** 31, () => new Promise(() => {}));
  expect(await time.done(call(true))).toMatchObject({ error: { code: "busy" }, tookMs: 10 });
});

test("a first burst outgrows the assumed weight, although each round trip takes seconds", async () => {
  const { time, caller, burst } = served(0, 2000);
  caller.timeoutMs = 30_000;
  const calls = await time.done(burst(160));
  expect(calls.filter(({ error }) => error !== undefined)).toEqual([]);
  expect(Math.max(...calls.map(({ tookMs = Infinity }) => tookMs))).toBeLessThan(9000);
});

test("after an outage, calls do not go on starting when they are about to expire", async () => {
  const time = new MemoryGroup(() => {}, { stepMs: 10 });
  const queue = new CallQueue(time.clock);
  const outageEndsAt = time.clock.now() + 6000;
  const outcomes: string[] = [];
  const call = (): void => {
    const scope = new Scope(time.clock, undefined, 5000);
    const start = async (): Promise<void> => {
      const willFail = time.clock.now() < outageEndsAt || scope.leftMs < 600;
      await new Scope(time.clock).sleep(willFail ? scope.leftMs : 600);
      if (willFail) throw new RaftError("deadline_exceeded", "no answer");
    };
    void queue.run(65_536, scope, start).then(
      () => outcomes.push("ok"),
      (error: unknown) => outcomes.push(expected(error).code),
    );
  };
  for (let passedMs = 0; passedMs < 15_000; passedMs += 20) {
    call();
    await time.run(20);
  }
  await time.run(5000);
  expect(outcomes.slice(-300)).toEqual(Array.from({ length: 300 }, () => "ok"));
  expect(outcomes.filter((code) => code === "deadline_exceeded").length).toBeLessThan(50);
});

test.for<[string, (queue: CallQueue) => void]>([
  ["fails", (queue) => queue.fail(new RaftError("closed", "a test"))],
  ["is flushed", (queue) => queue.flush()],
])("a queue that %s delays no refusal", async ([, end]) => {
  const { time, queue } = served(10);
  void queue.runNow(2 ** 31, () => new Promise(() => {}));
  const refused = queue.refusal(1, 5000, false);
  end(queue);
  expect(time.clock.timerCount).toBe(0);
  await expect(refused).rejects.toMatchObject({ code: "busy" });
});
