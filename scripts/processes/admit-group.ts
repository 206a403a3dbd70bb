import { setTimeout as delay } from "node:timers/promises";
import type { TestContext } from "vitest";
import { carriedLoad } from "./carried-load.ts";

/** How many groups of real processes a test file runs at once. Vitest begins up to five of its tests. */
const groupCounts = { min: 2, max: 5, speedForMax: 0.7 };
const retryMs = 4000;

let runningCount = 0;
let lastAdmission = Promise.resolve();

/**
 * Waits until the machine carries one more group, which counts until the test is over. Tests are admitted
 * one after the other, so that each measurement includes the start of the previous group.
 */
export function admitGroup({
  onTestFinished,
  signal,
}: Pick<TestContext, "onTestFinished" | "signal">): Promise<void> {
  const hasCapacity = async (): Promise<boolean> =>
    runningCount < groupCounts.min || (await carriedLoad(groupCounts)) > runningCount;
  const previous = lastAdmission;
  const admit = async (): Promise<void> => {
    await previous;
    while (!(await hasCapacity())) await delay(retryMs);
    // A test that has timed out meanwhile would never give its place back.
    if (signal.aborted) return;
    runningCount++;
    onTestFinished(() => void runningCount--);
  };
  lastAdmission = admit();
  return lastAdmission;
}
