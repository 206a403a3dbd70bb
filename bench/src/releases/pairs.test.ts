import { expect, test } from "vitest";
import { formatReleases, pairedFigure } from "./pairs.ts";

test("a small loss shows although the machine's speed changes between two builds' turns", () => {
  const own = { name: "this checkout", samples: [95, 95, 190, 190, 190] };
  const baseline = { name: "0.3.0", samples: [100, 100, 100, 200, 200] };
  const table = formatReleases([pairedFigure("load", own, [baseline])]);
  expect(table.replaceAll(/ +/g, " ")).toContain("| load | 190 | 0.3.0 | 100 | 0.95 | 0.95–0.95 |");
});
