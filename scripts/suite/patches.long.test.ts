import { expect, test } from "vitest";
import { testProcesses } from "../processes/of-test.ts";
import { v8Flags } from "./v8-flags.ts";

test("a process of a long test has no preloaded module and no flag", async () => {
  const program = "console.log(JSON.stringify([Object.keys(require.cache), process.execArgv]))";
  const child = testProcesses().node([], { input: Buffer.from(program) });
  expect(JSON.parse(await child.firstLine())).toEqual([[], []]);
});

test("the worker of a long test, whose threads would inherit them, has none of the flags of V8", () => {
  expect(process.execArgv.filter((flag) => v8Flags.includes(flag))).toEqual([]);
});
