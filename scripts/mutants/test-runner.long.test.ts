import { afterAll, expect, test } from "vitest";
import { TestRunner } from "./test-runner.ts";

const runner = new TestRunner();
afterAll(() => runner.close());

const files = ["scripts/mutants/detector.test.ts"];
const name = "an error that nobody meant catches nothing";
const patch = {
  file: "scripts/mutants/detector.ts",
  find: "deliberate.has(name)",
  replace: "true",
};

test("a patch holds for one run, and for none before or after it", async () => {
  expect(await runner.run([], files)).toEqual({ failed: undefined, passedCount: 2 });
  expect(await runner.run([patch], files)).toEqual({ failed: name, passedCount: 1 });
  expect(await runner.run([], files, name)).toEqual({ failed: undefined, passedCount: 1 });
});

test("the name of a test is no pattern", async () => {
  expect(await runner.run([patch], files, ".*")).toEqual({ failed: undefined, passedCount: 0 });
});

test("code that cannot be loaded, or that kills its process, fails no test", async () => {
  for (const replace of ["(", 'true; } process.kill(process["pid"], "SIGKILL"); {']) {
    expect((await runner.run([patch], files)).failed).toBe(name);
    await expect(runner.run([{ ...patch, replace }], files)).rejects.toThrow("outside of any test");
  }
});
