import { expect, test } from "vitest";
import type { Figure, PeerValue } from "../figure.ts";
import type { Report } from "../report.ts";
import { ratioCell } from "./cells.ts";
import { fill } from "./fill.ts";

const rate: Figure = {
  group: "throughput",
  name: "16 B, 1 per Ready",
  unit: "entries/s",
  better: "more",
  value: 12_000,
  spread: [10_000, 15_000],
};
const report: Report = {
  commit: "abc",
  machine: { node: "v24", kernel: "6", processor: "Z80", cores: 2, memoryBytes: 1 },
  effort: "full",
  missing: [],
  figures: [
    { ...rate, peers: [{ name: "raft-rs", value: 6000, spread: [5000, 8000] }] },
    { ...rate, name: "16 B, 64 per Ready", failedCount: 2 },
    { ...rate, name: "256 B, 64 per Ready" },
  ],
};
const page = "<!-- bench:source -->\n\nBefore.\n\n<!-- bench:core -->\n| old |\n|---|\n\nAfter.\n";

test.each<[Figure["better"], Partial<PeerValue>, string]>([
  ["more", { spread: [5000, 8000] }, "2.00× (1.25–3.00)"],
  ["less", { spread: [5000, 8000] }, "0.50× (0.33–0.80)"],
  ["more", { spread: [5000, 12_500] }, "level: 2.00× (0.80–3.00)"],
  ["more", { spread: [5000, 12_500], ratios: [0.5, 0.9, 0.95, 0.97, 2] }, "0.95× (0.90–0.97)"],
  ["more", {}, "against 6,000/s"],
])("if %s is better, the ratio to %j is %s", (better, peer, cell) => {
  expect(ratioCell({ ...rate, better }, { name: "peer", value: 6000, ...peer })).toBe(cell);
});

test("fill replaces only what follows the markers", () => {
  expect(fill(page, new Map([["core", report]]), false)).toBe(`<!-- bench:source -->
> Commit abc, Z80, 2 cores, Node.js v24.

Before.

<!-- bench:core -->
| entries in a batch | Quorate | to raft-rs |
|---|---:|---:|
| one of 16 B | 12,000/s (10,000–15,000) | 2.00× (1.25–3.00) |
| 64 of 16 B | 12,000/s (10,000–15,000); failed calls: 2 | |
| 64 of 256 B | 12,000/s (10,000–15,000) | |

After.
`);
});

test.each<[string, Partial<Report>]>([
  ["was a quick run", { effort: "quick" }],
  ['is not from "Commit abc', { commit: "def" }],
  ["lacks a peer", { missing: [{ name: "a peer", reason: "it has ended" }] }],
  ["has 0 figures", { figures: [] }],
  ["has 2 figures", { figures: [rate, rate] }],
])("fill refuses a step that %s", (reason, change) => {
  const reports = new Map(Object.entries({ peers: report, core: { ...report, ...change } }));
  expect(() => fill(page, reports, false)).toThrow(`the step core ${reason}`);
});
