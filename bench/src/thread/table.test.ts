import { expect, test } from "vitest";
import type { Target } from "../figure.ts";
import { Comparison } from "./sides.ts";
import { formatThread } from "./table.ts";

test.each<[unit: string, Target, own: number[], caller: number, cells: string]>([
  ["ms", { of: "value", limit: 15 }, [9, 10, 30], 200, "0.05×, ≤ 15 ms, yes"],
  ["ms", { of: "ratio", limit: 1.15 }, [2.4], 2, "1.2×, ≤ 1.15×, no"],
  ["/s", { of: "ratio", limit: 0.9 }, [950], 1000, "0.95×, ≥ 0.9×, yes"],
  ["/s", { of: "ratio", limit: 0.9 }, [800], 1000, "0.8×, ≥ 0.9×, no"],
  ["MiB", { of: "added", limit: 20 }, [100], 75, "1.33×, ≤ 20 MiB more, no: 25 more"],
  ["terms", { of: "value", limit: 0 }, [0, 0, 0], 0, ", none, yes"],
  ["terms", { of: "value", limit: 0 }, [0, 0, 1], 2, "0×, none, no"],
])("checks %s against %o, given %o beside %d", (unit, target, own, caller, cells) => {
  const comparison = new Comparison();
  const subject = { name: "a figure", unit, target };
  for (const value of own) comparison.add(subject, "own", value);
  comparison.add(subject, "caller", caller);
  const row = formatThread(comparison.figures).split("\n").at(-1) ?? "";
  const last = row.split("|").slice(-4, -1);
  expect(last.map((cell) => cell.trim()).join(", ")).toBe(cells);
});
