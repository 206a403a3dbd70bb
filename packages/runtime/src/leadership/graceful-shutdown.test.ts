import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { GracefulShutdown } from "./graceful-shutdown.ts";
import { ManualClock } from "../testing/manual-clock.ts";

const stepMs = 10;

/** A graceful shutdown of a leader that is replaced after 40 ms, with the given number of pending calls. */
function newGracefulShutdown(): {
  shutdown: GracefulShutdown;
  clock: ManualClock;
  pending: { count: number };
} {
  const clock = new ManualClock();
  const pending = { count: 2 };
  const handOver = (timeoutMs: number): Promise<void> | undefined =>
    timeoutMs === 0 ? undefined : new Promise((resolve) => clock.setTimer(40, resolve));
  const shutdown = new GracefulShutdown(
    fakeComponents({ clock, leadership: { own: { handOver } }, calls: pending }),
  );
  return { shutdown, clock, pending };
}

async function run(clock: ManualClock, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += stepMs) {
    clock.advance(stepMs);
    for (let turn = 0; turn < 5; turn++) await Promise.resolve();
  }
}

test("GracefulShutdown waits for another leader and then for the last answer", async () => {
  const { shutdown, clock, pending } = newGracefulShutdown();
  let isOver = false;
  void shutdown.begin(500)?.then(() => (isOver = true));
  await run(clock, 30);
  expect(shutdown.isWaiting).toBe(false);
  await run(clock, 20);
  expect(shutdown.isWaiting).toBe(true);
  pending.count = 1;
  shutdown.observe();
  await run(clock, 20);
  expect(isOver).toBe(false);
  pending.count = 0;
  shutdown.observe();
  await run(clock, stepMs);
  expect([isOver, shutdown.isWaiting]).toEqual([true, false]);
});

test("GracefulShutdown waits for nobody if no call is pending when another leads", async () => {
  const { shutdown, clock, pending } = newGracefulShutdown();
  let isOver = false;
  void shutdown.begin(500)?.then(() => (isOver = true));
  pending.count = 0;
  shutdown.observe();
  await run(clock, 30);
  expect(isOver).toBe(false);
  await run(clock, 20);
  expect([isOver, shutdown.isWaiting]).toEqual([true, false]);
});

test("GracefulShutdown takes no longer than it may, all told", async () => {
  const { shutdown, clock } = newGracefulShutdown();
  let isOver = false;
  void shutdown.begin(100)?.then(() => (isOver = true));
  await run(clock, 90);
  expect(isOver).toBe(false);
  await run(clock, stepMs);
  expect([isOver, shutdown.isWaiting]).toEqual([true, false]);
});

test("GracefulShutdown is none where nothing is handed over", () => {
  const { shutdown } = newGracefulShutdown();
  expect(shutdown.begin(0)).toBeUndefined();
  expect(shutdown.isWaiting).toBe(false);
});
