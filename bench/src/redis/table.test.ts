import assert from "node:assert/strict";
import { expect, test } from "vitest";
import { rows } from "./rows.ts";
import { figureOfRow, formatExpiry, formatRedis, formatRequests, type Turns } from "./table.ts";

function turns(name: string, values: readonly number[], failedCount = 0): Turns {
  const samples = values.map((value) => ({ value, failedCount, processorUs: 2 * value }));
  return { name, samples, warmUps: [{ value: 1e9, failedCount, processorUs: 1e9 }] };
}

function tableOf(word: string, ...systems: Turns[]): string {
  const row = rows[word];
  assert(row !== undefined, "the row exists");
  return formatRedis([figureOfRow(row, systems)]);
}

/** The cells of the first row, after its name. */
function cellsOf(table: string): string {
  const cells = (table.split("\n")[2] ?? "").split("|").slice(2, -1);
  return cells.map((cell) => cell.trim()).join("; ");
}

test.each<[row: string, own: number[], plain: number, replicated: number, cells: string]>([
  [
    "limits",
    [900, 100, 700],
    7000,
    1000,
    "700 (100–900); 7000 (7000–7000); 1000 (1000–1000); 0.10; 0.70; ≥ 0.7; yes",
  ],
  ["puts", [9], 3, 10, "9 (9–9); 3 (3–3); 10 (10–10); 3.00; 0.90; ≥ 1; no"],
  ["lone-lock", [4], 1, 2, "4 (4–4); 1 (1–1); 2 (2–2); 0.25; 0.50; ≥ 0.7; no"],
  ["processor", [4], 2, 8, "4 (4–4); 2 (2–2); 8 (8–8); 0.50; 2.00; ≥ 1; yes"],
  ["processor", [Number.NaN], Number.NaN, Number.NaN, "–; –; –; –; –; ≥ 1; –"],
  ["lone-read", [4], 1, 2, "4 (4–4); 1 (1–1); 2 (2–2); 0.25; 0.50; ; "],
])("compares %s, given %o beside %d and %d", (word, own, plain, replicated, cells) => {
  const peers = [turns("plain Redis", [plain]), turns("replicated Redis", [replicated])];
  expect(cellsOf(tableOf(word, turns("Quorate", own), ...peers))).toBe(cells);
});

test.each([
  ["Quorate", 2, 0],
  ["replicated Redis", 0, 2],
])("lists the failed calls of %s, also of the warm-up, and meets no target", (name, own, other) => {
  const table = tableOf("reads", turns("Quorate", [9], own), turns("replicated Redis", [1], other));
  expect(cellsOf(table)).toMatch(/9\.00; ≥ 1; calls failed$/);
  expect(table.split("\n\n")[1]).toBe(`- Failed calls of ${name} in "reads of different keys": 4.`);
});

test("has the processor time of a call in place of targets, without Redis", () => {
  const own = turns("Quorate", [30, 10, 20]);
  expect(cellsOf(tableOf("locks", own))).toBe("20 (10–30); 40");
  expect(cellsOf(tableOf("locks", own, turns("the other checkout", [5])))).toBe(
    "20 (10–30); 5 (5–5); 4.00; 40; 10",
  );
});

test("compares both limiters of HTTP servers with plain Redis, and the tolerant one with its target", () => {
  const exact = { name: "exact", value: 40, spread: [30, 50] } as const;
  const redis = { name: "plain Redis", value: 10, spread: [9, 11], ratioMin: 5 } as const;
  const wait = {
    group: "requests",
    name: "wait",
    unit: "ms",
    better: "less",
    value: 2,
    spread: [1, 3],
  } as const;
  expect(cellsOf(formatRequests([{ peers: [exact, redis], ...wait }]))).toBe(
    "2 (1–3); 40 (30–50); 10 (9–11); 5.00; 0.25; ≥ 5; yes",
  );
  expect(cellsOf(formatRequests([{ peers: [exact], ...wait }]))).toBe("2 (1–3); 40 (30–50)");
  const mixed = formatRequests([
    { peers: [redis], ...wait },
    { peers: [exact, redis], ...wait },
  ]);
  expect(cellsOf(mixed)).toBe("2 (1–3); 10 (9–11); –; 5.00; –; ≥ 5; yes");
});

test.each([
  [5, 0, "5 s; ≤ 5 s; yes"],
  [5.1, 0, "5.1 s; ≤ 5 s; no"],
  [1, 3, "1 s; ≤ 5 s; calls failed"],
])("checks keys that go in %d s, after %d failed puts", (value, failedCount, cells) => {
  const target = { limit: 5 } as const;
  const what = { group: "expiry", name: "gone", unit: "s", better: "less" } as const;
  expect(cellsOf(formatExpiry([{ value, failedCount, target, ...what }]))).toBe(cells);
});
