import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { compilerFlagFor } from "./compiler.ts";

test("V8 gets a flag only if its version is known to have it, and the user has not set it", () => {
  const versions = { v8: "11.3.244.8-node.38" };
  expect(compilerFlagFor({ versions, execArgv: ["--inspect"] })).toBe("--interrupt-budget=8000");
  expect(compilerFlagFor({ versions, execArgv: ["--interrupt_budget=9"] })).toBeUndefined();
  expect(compilerFlagFor({ versions: { v8: "13.6.233.17" }, execArgv: [] })).toBeUndefined();
  expect(compilerFlagFor({ versions: { ...versions, bun: "1" }, execArgv: [] })).toBeUndefined();
});

test("this Node.js takes its flag", () => {
  const flag = compilerFlagFor(process);
  const { status } = spawnSync(process.execPath, [...(flag === undefined ? [] : [flag]), "-e", ""]);
  expect(status).toBe(0);
});
