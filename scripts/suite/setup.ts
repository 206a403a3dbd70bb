import { aroundEach, expect, TestRunner } from "vitest";
import { processWide } from "../../packages/core/src/copies.ts";
import { equalBytes } from "./equal-bytes.ts";
import { runOn } from "./needs.ts";
import { recordTimes } from "./times.ts";

// This runs before each test file, but a worker keeps its testers from one file to the next.
const isSetUp = Symbol.for("quorate.suite.isSetUp");
if (!(isSetUp in globalThis)) expect.addEqualityTesters([equalBytes]);
Reflect.set(globalThis, isSetUp, true);

// A failed assertion that the library would only print fails the run, as an unhandled rejection.
const unheard = processWide("unheard", () => ({ printed: new Set() }));
Object.assign(unheard, { listener: (defect: Error) => void Promise.reject(defect) });

const { file } = TestRunner.getCurrentSuite();
if (file.name.endsWith(".long.test.ts")) file.tags = ["long"];

const { platform } = process;
if (platform !== "linux") aroundEach((run, test) => runOn(platform, test, run));

const timesPath = process.env["TIMES"];
if (timesPath !== undefined) recordTimes(timesPath);
