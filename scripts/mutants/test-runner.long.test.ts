import { afterAll, expect, onTestFinished, test } from "vitest";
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

test("runs on different instances of Vitest do not see each other's patches", async () => {
  const other = new TestRunner();
  onTestFinished(() => other.close());
  expect((await runner.run([patch], files)).failed).toBe(name);
  expect((await other.run([], files)).failed).toBeUndefined();
});

test("the name of a test is no pattern", async () => {
  expect(await runner.run([patch], files, ".*")).toEqual({ failed: undefined, passedCount: 0 });
});

test.each([
  ["cannot be parsed", "(", "detector.ts"],
  ["throws as it is loaded", 'true; } throw new Error("early"); {', "outside of any test: early"],
  [
    "kills its process",
    'true; } process.kill(process["pid"], "SIGKILL"); {',
    "outside of any test",
  ],
  ["replaces a module", 'vi.mock("./detector.ts")', "replaces a module"],
])("code that %s fails no test", async (_, replace, message) => {
  expect((await runner.run([patch], files)).failed).toBe(name);
  await expect(runner.run([{ ...patch, replace }], files)).rejects.toThrow(message);
});

test("a file in the bundle keeps its own place", async () => {
  const isInPlace =
    'import.meta.url.endsWith("/detector.ts") && import.meta.dirname.endsWith("mutants")';
  const replace = `${isInPlace} && ${patch.find}`;
  expect((await runner.run([{ ...patch, replace }], files)).failed).toBeUndefined();
});
