// @module-tag long
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { LeaseTimes, type Timing } from "./times.ts";

const step = fc.record({
  kind: fc.constantFrom("add", "add", "add", "remove", "note", "take"),
  key: fc.nat(3000).map(String),
  ttlMs: fc.integer({ min: 1, max: 2000 }),
  countMax: fc.nat(8),
});

test("LeaseTimes hands out leases in the order in which a sorted list would", async () => {
  const holds = fc.property(fc.array(step, { maxLength: 5000, size: "max" }), (steps) => {
    const times = new LeaseTimes();
    const model = new Map<string, { ttlMs: number; heardAt: number; dueAt: number }>();
    let taken: Timing[] = [];
    for (const [now, { kind, key, ttlMs, countMax }] of steps.entries()) {
      if (kind === "note") {
        const lease = model.get(key);
        expect(times.ageOf(key, now)).toBe(now - (lease?.heardAt ?? now));
        times.note(key, now);
        if (lease !== undefined) lease.heardAt = now;
      } else if (kind === "take") {
        times.putBack(taken);
        for (const lease of taken.flatMap((one) => model.get(one.key) ?? [])) {
          if (lease.dueAt === Infinity) lease.dueAt = lease.heardAt + lease.ttlMs;
        }
        const order = Float64Array.from([...model.values()].map(({ dueAt }) => dueAt)).toSorted();
        const due = order.subarray(0, countMax).filter((dueAt) => dueAt <= now);
        taken = times.takeDue(now, countMax);
        const leases = taken.flatMap((one) => model.get(one.key) ?? []);
        expect(leases.map(({ dueAt }) => dueAt).join()).toBe(due.join());
        expect(times.dueAt).toBe(order[due.length] ?? Infinity);
        for (const lease of leases) lease.dueAt = Infinity;
      } else {
        // Often it is one that is being looked at.
        const id = taken[countMax]?.key ?? key;
        times.remove(id);
        model.delete(id);
        if (kind === "remove") continue;
        times.add({ key: id, ttlMs, serial: now }, now);
        model.set(id, { ttlMs, heardAt: now, dueAt: now + ttlMs });
      }
    }
  });
  await fc.assert(holds, { numRuns: sized(1, 4), plugins: [fc.unbiased()] });
});

test("putBack keeps a doomed lease due whatever was heard, and drops one from before clear", () => {
  const times = new LeaseTimes();
  times.add({ key: "a", ttlMs: 10, serial: 1 }, 0);
  const due = times.takeDue(10, 1);
  for (const timing of due) timing.doomedIn = 3;
  times.note("a", 11);
  times.putBack(due);
  expect(times.takeDue(11, 1)).toEqual(due);
  times.clear();
  times.putBack(due);
  expect(times.dueAt).toBe(Infinity);
});
