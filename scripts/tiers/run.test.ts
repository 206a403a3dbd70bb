import { existsSync, readFileSync } from "node:fs";
import { getPriority } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../processes/of-test.ts";
import { totalOf } from "../stage.ts";
import { longTest } from "../suite/effort.ts";
import { needs } from "../suite/needs.ts";
import type { TierStage } from "./plan.ts";
import { runTier, tableOf } from "./run.ts";

function shell(name: string, line: string, more: Partial<TierStage> = {}): TierStage {
  needs("a POSIX shell");
  return { name, lane: "alone", deadlineMinutes: 5, command: ["sh", "-c", line], ...more };
}

async function run(stages: readonly TierStage[]) {
  const folder = testProcesses().directory();
  const lines: string[] = [];
  const results = await runTier(stages, folder, (line) => void lines.push(line));
  const read = (name: string): string => readFileSync(join(folder, name), "utf8");
  return { results, lines, read, ...totalOf(results) };
}

test("a run goes on after a failure, and keeps the log of each stage", async () => {
  const { results, passed, failures, read } = await run([
    shell("a", "echo FAIL x; echo 2 passed, 1 failed; exit 1"),
    shell("b", "echo 5 passed, 0 failed"),
  ]);
  expect({ passed, failures }).toEqual({ passed: 7, failures: ["a: x"] });
  expect(tableOf(results)).toMatch(/^FAIL a .* 2 passed, 1 failed\nok +b /m);
  expect(read("b.log")).toBe("5 passed, 0 failed\n");
});

test("a run ends if the build fails", async () => {
  const { results } = await run([shell("build", "false", { lane: "build" }), shell("a", "true")]);
  expect(results).toMatchObject([{ name: "build", failures: ["build: ended with status 1"] }]);
});

test("a stage fails at its deadline, and by its status whatever it has printed", async () => {
  const { failures } = await run([
    shell("a", "sleep 900 & wait", { deadlineMinutes: 0.001 }),
    shell("b", "echo 1 passed, 0 failed; exit 3"),
  ]);
  expect(failures).toEqual(["a: missed its deadline of 0.001 minutes", "b: ended with status 3"]);
});

longTest(
  "a stage has its processor time recorded, and is told where to record that of its tests",
  async () => {
    const busy =
      "for (let used = 0; used < 550_000; ) used = process.cpuUsage().user + process.cpuUsage().system;";
    const line = `"${process.execPath}" --eval "${busy}"; echo a test >"$TIMES"`;
    const { results, read } = await run([shell("a", line), shell("b", "true")]);
    expect(results[0]?.processorSeconds).toBeGreaterThan(0);
    expect(results[1]?.processorSeconds).toBe(0);
    expect(read("a.tsv")).toBe("a test\n");
  },
);

longTest("a second stage that computes begins once the stages that wait have ended", async () => {
  const sign = join(testProcesses().directory(), "second");
  const stages = [
    shell("first", `until test -e "${sign}"; do sleep 0.01; done`, { lane: "computes" }),
    shell("second", `touch "${sign}"`, { lane: "computes" }),
    shell("waits", "true", { lane: "waits" }),
  ];
  const { lines } = await run(stages);
  expect(lines.join("\n")).toMatch(/^ok +waits .* second begins$.*^ok +first /ms);
});

test("a stage that computes has a lower priority, also as an autogroup of Linux", async () => {
  needs("Linux");
  const { read } = await run([shell("a", "nice; cat /proc/self/autogroup", { lane: "computes" })]);
  const [ofProcess, ofGroup] = read("a.log").split("\n");
  expect(Number(ofProcess)).toBe(Math.min(getPriority() + 10, 19));
  expect(ofGroup?.endsWith(" nice 10")).toBe(existsSync("/proc/self/autogroup"));
});
