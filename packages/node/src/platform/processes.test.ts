import { cpSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import type { ReplicaStatus } from "@quorate/runtime";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { memberProcesses, nodeProcesses } from "./processes.ts";

test("a member knows that its earlier runs are over, but only while it runs", async () => {
  const base = testProcesses().directory();
  const [directory, copy] = [mkdtempSync(join(base, "data")), join(base, "copy")];
  cpSync(directory, copy, { recursive: true });
  const status = { clusterId: "default", state: "running" };
  const open = (id: number, path: string): ReturnType<typeof memberProcesses> =>
    memberProcesses({ id, status: () => status as ReplicaStatus }, path);
  const [first, second] = [await open(1, directory), await open(1, directory)];
  expect(second.isGone(first.self)).toBe(true);
  expect(second.isGone(second.self)).toBe(false);
  for (const other of [await open(2, directory), await open(1, copy), nodeProcesses]) {
    expect(other.isGone(first.self)).toBe(false);
  }
  status.state = "closed";
  expect(first.isGone(second.self)).toBe(false);
});
