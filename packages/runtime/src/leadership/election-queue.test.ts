import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { type Campaigner, ElectionQueue } from "./election-queue.ts";

/** The queue of a host whose election timeout is a second. */
function newQueue() {
  const clock = new ManualClock();
  const queue = new ElectionQueue(clock, { tickMs: 100, electionTimeoutTicks: 10 });
  const other: Campaigner = { isWaiting: false, onTurn: () => false };
  /** The numbers of the copies that have got a turn, in order. */
  const turns: number[] = [];
  const ask = (count: number, isWanted = (_number: number) => true): void => {
    for (let number = 0; number < count; number++) {
      const isWaiting = isWanted(number);
      const copy = { isWaiting, onTurn: () => isWaiting && turns.push(number) > 0 };
      if (queue.take(copy)) turns.push(number);
      else queue.join(copy);
    }
  };
  /** Begins a write, and returns the function that ends it. */
  const begin = (isOfElection: boolean) => {
    const { promise: write, resolve: end } = Promise.withResolvers<void>();
    queue.onWrite(other, write, isOfElection);
    return async (): Promise<void> => {
      end();
      await write;
    };
  };
  /** Begins `count` writes at once, which end after the times that `msOf` gives. */
  const measure = async (count: number, msOf: (place: number) => number): Promise<void> => {
    const begunAt = clock.now();
    for (const [offset, end] of Array.from({ length: count }, () => begin(false)).entries()) {
      clock.advance(begunAt + msOf(offset + 1) - clock.now());
      await end();
    }
  };
  const pass = (ms: number): void => {
    clock.advance(ms);
    queue.advance();
  };
  return { clock, turns, ask, begin, measure, pass };
}

test.each([
  ["is not known yet", 0, () => 0, 2],
  ["takes 1 ms", 1, () => 1, 250],
  ["does one write at a time, in 10 ms", 20, (place: number) => 10 * place, 25],
  ["does one write at a time, in 500 ms", 20, (place: number) => 500 * place, 2],
  ["takes 500 ms for 20 writes at once", 20, () => 500, 40],
])("a disk that %s gets as many elections as it can finish", async (_, count, msOf, expected) => {
  const { turns, ask, measure } = newQueue();
  await measure(count, msOf);
  ask(1000);
  expect(turns).toHaveLength(expected);
});

test("turns that lead to no write pass on in order, over copies that no longer need one", () => {
  const { turns, ask, pass } = newQueue();
  ask(6, (number) => number !== 2);
  pass(199);
  expect(turns).toEqual([0, 1]);
  pass(1);
  expect(turns).toEqual([0, 1, 3, 4]);
});

test.each([
  ["no longer need a turn do not delay", false, [0, 1, 0]],
  ["still need a turn go before", true, [0, 1]],
])("copies that %s a new election", (_, isWanted, expected) => {
  const { clock, turns, ask } = newQueue();
  ask(6, (number) => isWanted && number === 5);
  // Idle copies take no ticks, so nothing has advanced the queue.
  clock.advance(60_000);
  ask(1);
  expect(turns).toEqual(expected);
});

test("the writes of running groups hold no election back", () => {
  const { turns, ask, begin } = newQueue();
  for (let count = 0; count < 100; count++) begin(false);
  ask(3);
  expect(turns).toEqual([0, 1]);
});

test("writes that hang delay elections only until another write shows that the disk works", async () => {
  const { turns, ask, begin, measure, pass } = newQueue();
  begin(true);
  begin(true);
  ask(100);
  pass(3999);
  expect(turns).toEqual([0]);
  pass(1);
  expect(turns).toEqual([0, 1]);
  await measure(1, () => 1);
  expect(turns).toHaveLength(100);
});
