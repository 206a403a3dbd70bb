import { spawnSync } from "node:child_process";
import { expect, onTestFinished, test, vi } from "vitest";
import { compilerFlagFor } from "./compiler.ts";

test("V8 gets a flag only if its version is known to have it, and the user has not set it", () => {
  const v8 = "11.3.244.8-node.38";
  expect(compilerFlagFor(v8, ["--inspect"])).toBe("--interrupt-budget=8000");
  expect(compilerFlagFor(v8, ["--interrupt_budget=9"])).toBeUndefined();
  expect(compilerFlagFor("13.6.233.17", [])).toBeUndefined();
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("Bun", {});
  expect(compilerFlagFor(v8, [])).toBeUndefined();
});

test("this Node.js takes its flag", () => {
  const flag = compilerFlagFor(process.versions.v8, process.execArgv);
  const { status } = spawnSync(process.execPath, [...(flag === undefined ? [] : [flag]), "-e", ""]);
  expect(status).toBe(0);
});
