import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { longTest } from "../../scripts/suite/effort.ts";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { needs } from "../../scripts/suite/needs.ts";
import { forgetPeak, parseStatus, peakBytesOf, residentBytesOf } from "./process-memory.ts";

test("parseStatus reads a field of kibibytes as bytes", () => {
  const text = "Name:\tnode\nVmHWM:\t  204800 kB\nVmRSS:\t  102400 kB\nThreads:\t11\n";
  expect(parseStatus(text, "VmHWM")).toBe(204_800 * 1024);
  expect(parseStatus(text, "VmRSS")).toBe(102_400 * 1024);
  expect(parseStatus(text, "VmSwap")).toBeNaN();
  expect(parseStatus(text, "Threads")).toBeNaN();
});

const mebi = 1024 * 1024;

/** Allocates 256 MiB, frees them, reports that, and waits. */
const program = `
  let bytes = Buffer.alloc(256 * 1024 * 1024, 1);
  bytes = undefined;
  gc();
  console.log("freed");
  process.stdin.resume();
`;

longTest("a peak is what was in use, until it is forgotten", async () => {
  needs("Linux");
  const child = testProcesses().node(["--expose-gc", "--eval", program], { input: "open" });
  const { pid } = child;
  await child.printed(/./s);
  // A separate thread returns memory to the kernel.
  while (residentBytesOf(pid) > 200 * mebi) await delay(10);
  expect(peakBytesOf(pid)).toBeGreaterThan(256 * mebi);
  forgetPeak(pid);
  expect(peakBytesOf(pid)).toBeLessThan(256 * mebi);
  expect(peakBytesOf(pid)).toBeGreaterThan(0);
});
