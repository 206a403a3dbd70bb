import { readdirSync, readFileSync } from "node:fs";
import { playWhole, simulateWhole } from "@quorate/sim";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";

// Each file is a small run that shows a defect. With the defect gone, the run holds. Runs stay what they
// are only as long as replicas do the same things in the same order, so scripts/mutants/scenarios.test.ts
// puts the defects back: a run that no longer shows its defect has to be found anew.
const folder = new URL("whole-scenarios/", import.meta.url);

for (const name of readdirSync(folder).filter((file) => file.endsWith(".txt"))) {
  test(`${name} ends as it says`, async () => {
    const { outcome, expect: expected } = await playWhole(
      readFileSync(new URL(name, folder), "utf8"),
    );
    expect(outcome).toBe(expected);
  });
}

test("a scenario says what it expects, and how the run went can be read", async () => {
  const lines: string[] = [];
  const text = [
    "level whole",
    "plan nodes=1",
    "plan lengthMs=400",
    "expect holds",
    "@300ms call client=1 node=1 number=1 timeoutMs=0",
    "frame n1>n2 number=1 lost",
  ].join("\n");
  const { outcome, failure } = await playWhole(text, { writer: (line) => lines.push(line) });
  expect(outcome).toBe("holds");
  expect(failure).toBeUndefined();
  expect(lines).toContain("@300ms call client=1 node=1 number=1 timeoutMs=0");
  expect(lines.some((line) => /call 1 at n1, .*: (applied|answered)/.test(line))).toBe(true);
});

longTest("a snapshot whose chunks overtake each other arrives in time", async () => {
  await expect(simulateWhole(790_683_535_504)).resolves.toBeDefined();
});

longTest("the proposals of a replica keep their order through faults", async () => {
  await expect(simulateWhole(270, { service: "registers" })).resolves.toBeDefined();
});

longTest("the writes of a store keep their order through faults", async () => {
  await expect(simulateWhole(23, { service: "store" })).resolves.toBeDefined();
});

longTest("a store that closes with many writes in line leaves no timer", async () => {
  await expect(simulateWhole(127, { service: "store" })).resolves.toBeDefined();
});

longTest("a call that waits for a paused process gets its place when it arrives", async () => {
  await expect(simulateWhole(491, { service: "registers" })).resolves.toBeDefined();
});
