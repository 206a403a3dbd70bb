import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { leaderQueueMs } from "../../src/queues/command-window.ts";
import { type Costs, Pipeline } from "./pipeline.ts";

const large = 16_384;

/** A group with `costs` that has applied one small command. */
function started(costs: Costs): Pipeline {
  const pipeline = new Pipeline(costs);
  pipeline.call(1, 16);
  pipeline.run(2000);
  return pipeline;
}

describe.each<[Costs, bytes: number, capacity: number]>([
  [{ rttMs: 20, linkBytes: 2.5e6 }, large, 152],
  [{ rttMs: 300, linkBytes: 2.5e6 }, large, 152],
  [{ rttMs: 20, linkBytes: 125e3 }, 1000, 125],
  [{ rttMs: 20, linkBytes: 2.5e6 }, 4e6, 0.625],
  [{ syncMs: 3, diskBytes: 8e6 }, large, 488],
  [{ syncMs: 100, diskBytes: 8e6, rttMs: 50 }, large, 488],
  [{ commandMs: 5, rttMs: 300 }, 20, 200],
  [{ commandMs: 200 }, 20, 5],
  [{ commandMs: 2, callMs: 50 }, 20, 500],
])("with %o and commands of %d bytes", (costs, bytes, capacity) => {
  test("a load below the capacity is not refused", () => {
    expect(started(costs).run(15_000, 0.6 * capacity, bytes).refused).toBe(0);
  });

  longTest.each([2, 5])(
    "%d times the capacity uses most of it, and no command times out",
    (factor) => {
      const { done, latencyMs } = started(costs).run(25_000, factor * capacity, bytes);
      expect(done / 25 / capacity).toBeGreaterThan(0.75);
      expect(latencyMs).toBeLessThan(5000);
    },
  );
});

describe.each<Costs>([{ callMs: 300 }, { syncMs: 300 }, { rttMs: 300 }, { rttMs: 500 }])(
  "the fixed delay %o",
  (costs) => {
    longTest.each([
      [20, 20],
      [1000, 20],
      [500, large],
    ])(
      "limits no load of %d commands a second of %d bytes, even if it appears suddenly",
      (rate, bytes) => {
        expect(started(costs).run(15_000, rate, bytes).refused).toBe(0);
        const pipeline = started({});
        pipeline.run(1000, rate, bytes);
        Object.assign(pipeline.costs, costs);
        expect(pipeline.run(15_000, rate, bytes).refused).toBe(0);
      },
    );

    test.each([
      [30_000, 64],
      [2000, large],
      [10, 4e6],
    ])("lets a first burst of %d commands of %d bytes through in a few rounds", (count, bytes) => {
      const pipeline = started(costs);
      pipeline.call(count, bytes);
      expect(pipeline.run(2000).done).toBe(count);
    });
  },
);

test.each([20, 300, 1200])("at %d ms for each call, a first burst takes three rounds", (callMs) => {
  const pipeline = started({ callMs });
  pipeline.call(5000, 64);
  expect(pipeline.run(3 * callMs + 10).done).toBe(5000);
});

longTest(
  "a lasting overload has a short queue, also after the link has become slower or faster",
  () => {
    const pipeline = started({ rttMs: 20 });
    for (const linkBytes of [2e6, 1e6, 2.5e6, 8e6]) {
      pipeline.costs.linkBytes = linkBytes;
      pipeline.run(15_000, 1000, large);
      const { done, delayMs } = pipeline.run(5000, 1000, large);
      expect((done * large) / 5 / linkBytes).toBeGreaterThan(0.9);
      expect(delayMs).toBeLessThan(1000);
    }
  },
);

test("one delayed call does not let a whole burst into the log", () => {
  // A pause during the first call makes it seem as if commands were free.
  const pipeline = started({ commandMs: 5, callMs: 55 });
  pipeline.costs.callMs = 0;
  pipeline.call(10, 20);
  pipeline.run(100);
  pipeline.call(5000, 20);
  expect(pipeline.run(30_000).latencyMs).toBeLessThan(5000);
});

test("a burst of costly commands after cheap ones does not enter the log as a whole", () => {
  const pipeline = started({ syncMs: 1, commandMs: 0.001 });
  pipeline.run(1000, 100, 20);
  pipeline.costs.commandMs = 5;
  pipeline.call(5000, 20);
  expect(pipeline.run(30_000).latencyMs).toBeLessThan(5000);
});

test.each([-20, 0, 20, 40].map((ms) => leaderQueueMs + ms))(
  "a rate under the limit is not taken for the capacity, at %d ms",
  (rttMs) => {
    const pipeline = started({ linkBytes: 2e6 });
    pipeline.run(20_000, 500, large);
    // The delay stays near the target, but is now fixed.
    Object.assign(pipeline.costs, { linkBytes: Infinity, rttMs });
    pipeline.run(15_000, 500, large);
    expect(pipeline.run(5000, 500, large).refused).toBe(0);
  },
);
