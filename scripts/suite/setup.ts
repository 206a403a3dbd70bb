import { aroundEach, expect, TestRunner } from "vitest";
import { equalBytes } from "./equal-bytes.ts";
import { runOn } from "./needs.ts";
import { recordTimes } from "./times.ts";

// This runs before each test file, but a worker keeps its testers from one file to the next.
const isSetUp = Symbol.for("quorate.suite.isSetUp");
if (!(isSetUp in globalThis)) expect.addEqualityTesters([equalBytes]);
Reflect.set(globalThis, isSetUp, true);

const { file } = TestRunner.getCurrentSuite();
if (file.name.endsWith(".long.test.ts")) file.tags = ["long"];

const { platform } = process;
if (platform !== "linux") aroundEach((run, test) => runOn(platform, test, run));

const timesPath = process.env["TIMES"];
if (timesPath !== undefined) recordTimes(timesPath);
