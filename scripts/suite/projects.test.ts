import { expect, test } from "vitest";
import { readTree } from "../tree.ts";
import { isWithin, needsOwnProcess, partOf, pathNamed, testFolders, turnOf } from "./projects.ts";

test.each([
  ["wal", "packages/wal"],
  ["./packages/wal/", "packages/wal"],
  ["server/src", "packages/server/src"],
  ["fuzz", "fuzz"],
  ["wall", undefined],
  ["wal/..", undefined],
  ["", undefined],
])("pathNamed takes %j for %s", (word, path) => {
  expect(pathNamed(word)).toBe(path);
});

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

test("partOf cuts a package that has tests of two kinds, and keeps smaller paths", () => {
  const paths = ["packages/dashboard", "packages/wal/src", "fuzz/test/decoders.test.ts"];
  expect(partOf(paths, "pure")).toEqual(["packages/dashboard/src", "packages/wal/src"]);
  expect(partOf(paths, "real")).toEqual(["packages/dashboard/test", "fuzz/test/decoders.test.ts"]);
});

test("every test file is in one folder of one project, and has a turn", () => {
  const folders = [...partOf(testFolders, "pure"), ...partOf(testFolders, "real")];
  for (const { path } of readTree().filter((file) => file.path.endsWith(".test.ts"))) {
    expect(
      folders.filter((folder) => isWithin(path, folder)),
      path,
    ).toHaveLength(1);
    expect(turnOf(path), path).toBeGreaterThanOrEqual(0);
  }
});
