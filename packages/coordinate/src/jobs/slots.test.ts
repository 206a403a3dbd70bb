import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Span } from "./records.ts";
import { freeSlotAfter, spend } from "./slots.ts";

test("a spent slot is never free again, however clocks and expressions change", async () => {
  const steps = fc.array(fc.tuple(fc.nat(500), fc.integer({ min: 1, max: 5 })), { minLength: 50 });
  await fc.assert(
    fc.property(steps, (drawn) => {
      let spent: readonly Span[] = [];
      const slots = drawn.map(([time, period]) => {
        const slotAfter = (after: number): number => after - (after % period) + period;
        const slot = freeSlotAfter(slotAfter, spent, time);
        spent = spend(slotAfter, spent, slot);
        return slot;
      });
      expect(new Set(slots).size).toBe(slots.length);
      expect(spent.length).toBeLessThanOrEqual(16);
    }),
  );
});
