import { expect, test } from "vitest";
import { readTree } from "../tree.ts";
import { foldersOf, isWithin, needsOwnProcess, turnOf } from "./projects.ts";

test.each([
  ['vi.doMock("quorate")', true],
  ["useCrc32c(native)", true],
  ['process.kill(process.pid, "SIGUSR2")', true],
  ["new CopyMeter()", true],
  ["expect(vi.getTimerCount()).toBe(0)", true],
  ['import { Session } from "node:inspector/promises"', true],
  ['process.kill(child.pid, "SIGKILL")', false],
  ['vi.spyOn(dns, "lookup")', false],
])("needsOwnProcess of %s is %s", (text, isNeeded) => {
  expect(needsOwnProcess(text)).toBe(isNeeded);
});

test("every test file is in one folder of one project, and has a turn", () => {
  const folders = [...foldersOf("pure"), ...foldersOf("real")];
  for (const { path } of readTree().filter((file) => file.path.endsWith(".test.ts"))) {
    expect(
      folders.filter((folder) => isWithin(path, folder)),
      path,
    ).toHaveLength(1);
    expect(turnOf(path), path).toBeGreaterThanOrEqual(0);
  }
});
