import { expect, test } from "vitest";
import { formatReleases, pairedFigure } from "./pairs.ts";

function tableOf(...args: Parameters<typeof pairedFigure>): string {
  return formatReleases([pairedFigure(...args)]).replaceAll(/ +/g, " ");
}

test("a small loss shows although the machine's speed changes between two builds' turns", () => {
  const own = { name: "this checkout", samples: [95, 95, 190, 190, 190] };
  const baseline = { name: "0.3.0", samples: [100, 100, 100, 200, 200] };
  expect(tableOf({ name: "load", unit: "/s", better: "more" }, own, [baseline])).toContain(
    "| load | 190 /s | 0.3.0 | 100 /s | 0.95 | 0.95–0.95 |",
  );
});

test("a longer time is a ratio below 1", () => {
  const own = { name: "this checkout", samples: [400] };
  const baseline = { name: "0.7.0", samples: [100] };
  expect(tableOf({ name: "load", unit: "ms", better: "less" }, own, [baseline])).toContain(
    "| load | 400 ms | 0.7.0 | 100 ms | 0.25 |",
  );
});
