import { existsSync, readFileSync } from "node:fs";
import { getPriority } from "node:os";
import { expect, test } from "vitest";
import { testProcesses } from "../processes/of-test.ts";
import { needs } from "../suite/needs.ts";
import type { TierStage } from "./plan.ts";
import { Results } from "./results.ts";
import { runTier } from "./run.ts";

function shell(name: string, line: string, more: Partial<TierStage> = {}): TierStage {
  needs("a POSIX shell");
  return { name, lane: "alone", deadlineMinutes: 5, command: ["sh", "-c", line], ...more };
}

const anew = { resumes: false, print: () => {} };

test("a run goes on after a failure, and resumes with only what has not passed", async () => {
  const folder = testProcesses().directory();
  const stages = [
    shell("a", "echo FAIL x; echo 2 passed, 1 failed; exit 1"),
    shell("b", "echo 5 passed, 0 failed"),
  ];
  expect(await runTier(stages, new Results(folder), anew)).toEqual({
    passed: 7,
    failures: ["a: x"],
  });
  const results = new Results(folder);
  const changed = [shell("a", "echo mended"), shell("b", "exit 1")];
  expect(await runTier(changed, results, { ...anew, resumes: true })).toEqual({
    passed: 6,
    failures: [],
  });
  expect(readFileSync(results.logOf("a"), "utf8")).toBe("mended\n");
});

test("a run that ends early leaves no earlier result to resume from", async () => {
  const results = new Results(testProcesses().directory());
  await runTier([shell("a", "true")], results, anew);
  await runTier([shell("build", "false", { lane: "build" }), shell("a", "true")], results, anew);
  expect(results.get("a")).toBeUndefined();
});

test("a stage fails at its deadline, and by its status whatever it has printed", async () => {
  const stages = [
    shell("a", "sleep 900 & wait", { deadlineMinutes: 0.001 }),
    shell("b", "echo 1 passed, 0 failed; exit 3"),
  ];
  const { failures } = await runTier(stages, new Results(testProcesses().directory()), anew);
  expect(failures).toEqual(["a: missed its deadline of 0.001 minutes", "b: ended with status 3"]);
});

test("a stage that computes has a lower priority, also as an autogroup of Linux", async () => {
  needs("Linux");
  const results = new Results(testProcesses().directory());
  await runTier(
    [shell("a", "nice; cat /proc/self/autogroup", { lane: "computes" })],
    results,
    anew,
  );
  const [ofProcess, ofGroup] = readFileSync(results.logOf("a"), "utf8").split("\n");
  expect(Number(ofProcess)).toBe(Math.min(getPriority() + 10, 19));
  expect(ofGroup?.endsWith(" nice 10")).toBe(existsSync("/proc/self/autogroup"));
});
