import * as fc from "fast-check";
import { expect, test } from "vitest";
import { nextDigestIndex } from "../options/digests.ts";
import { DigestBudget, DigestSchedule } from "./schedule.ts";

/** A member on a thread, which applies entries and waits for each digest. */
class Member {
  readonly taken: number[] = [];
  readonly #thread: Thread;
  readonly #schedule: DigestSchedule;
  #index: number;

  constructor(thread = new Thread(), index = 0) {
    this.#thread = thread;
    this.#schedule = new DigestSchedule(thread.budget);
    this.#index = index;
  }

  /** Goes on to the next agreed index, `count` times. */
  run(count: number, entryMs: number, digestMs: number): this {
    const thread = this.#thread;
    for (let step = 0; step < count; step++) {
      const index = nextDigestIndex(this.#index + 1, 4096);
      thread.now += (index - this.#index) * entryMs;
      this.#index = index;
      if (!this.#schedule.isDue(index, thread.now)) continue;
      this.#schedule.onTaken(index, thread.now, thread.now + digestMs);
      thread.now += digestMs;
      thread.digestMs += digestMs;
      this.taken.push(index);
    }
    return this;
  }
}

class Thread {
  readonly budget = new DigestBudget();
  now = 0;
  digestMs = 0;
}

test("quick digests are taken at every agreed index, even while a log is replayed", () => {
  expect(new Member().run(500, 0.005, 1).taken).toHaveLength(500);
});

test("a young group takes all its digests while they are cheap, and few once they are slow", () => {
  expect(new Member().run(13, 0, 15).taken).toHaveLength(13);
  expect(new Member().run(13, 1, 2000).taken).toEqual([1]);
});

test.each([20, 300, 3000, 60_000])("digests of %d ms take about a twentieth of the time", (ms) => {
  const thread = new Thread();
  new Member(thread).run(100_000, 0.02, ms);
  expect(thread.digestMs / thread.now).toBeGreaterThan(1 / 45);
  expect(thread.digestMs / thread.now).toBeLessThan(1 / 19);
});

test("digests keep to their share however the rate of entries changes", async () => {
  const phases = fc.array(fc.tuple(fc.nat(100), fc.constantFrom(0, 0.01, 0.1, 1, 30)));
  await fc.assert(
    fc.property(phases, fc.integer({ min: 1, max: 10_000 }), (all, digestMs) => {
      const thread = new Thread();
      const member = new Member(thread);
      for (const [count, entryMs] of all) member.run(count, entryMs, digestMs);
      expect(thread.digestMs).toBeLessThanOrEqual(thread.now / 20 + 250 + 8 * digestMs);
    }),
    { seed: 1 },
  );
});

test("a fast member takes the indexes of a slow one, although it has started at another time", () => {
  const slow = new Member().run(5012, 0.1, 7000).taken.filter((index) => index > 1_000_000);
  const fast = new Member(new Thread(), 37 * 4096).run(4963, 0.1, 900).taken;
  expect(slow.length).toBeGreaterThan(5);
  expect(fast).toEqual(expect.arrayContaining(slow));
});

test("digests become frequent again once they are quick", () => {
  const member = new Member().run(200, 1, 5000).run(200, 1, 1);
  const { length } = member.taken;
  expect(member.run(50, 1, 1).taken).toHaveLength(length + 50);
});

test("members on one thread share its budget, and each gets a part", () => {
  const thread = new Thread();
  const members = Array.from({ length: 30 }, () => new Member(thread, 4096));
  for (let round = 0; round < 2000; round++) for (const member of members) member.run(1, 0.02, 500);
  expect(thread.digestMs / thread.now).toBeLessThan(1 / 18);
  expect(Math.min(...members.map(({ taken }) => taken.length))).toBeGreaterThan(5);
});

test("indexes beyond 32 bits are chosen like others", () => {
  const { taken } = new Member(new Thread(), 2 ** 40 - 3 * 4096).run(10, 0.01, 5000);
  expect(taken).toEqual([2 ** 40 - 2 * 4096, 2 ** 40]);
});
