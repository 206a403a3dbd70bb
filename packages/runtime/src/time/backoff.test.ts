import * as fc from "fast-check";
import { expect, test } from "vitest";
import { backoffMs } from "./backoff.ts";

const limits = { firstMs: 50, longestMs: 2000 };

test("backoffMs doubles with every failure, up to the limit", () => {
  const bounds = [1, 2, 3, 4, 5, 6, 7, 1000].map((count) => backoffMs(count, limits));
  expect(bounds).toEqual([50, 100, 200, 400, 800, 1600, 2000, 2000]);
});

test("backoffMs stays within its limit after any number of failures", async () => {
  await fc.assert(
    fc.property(fc.nat(), (count) => {
      const wait = backoffMs(count, limits);
      expect(wait).toBeGreaterThanOrEqual(0);
      expect(wait).toBeLessThanOrEqual(limits.longestMs);
    }),
  );
});
