import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { assert } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { LocalProcesses, localProcesses } from "./local-processes.ts";
import { type ProcessTable, processTable } from "./process-table.ts";

/** A machine on which every process has ended, as far as its table says. */
function machine(): ProcessTable {
  const directory = testProcesses().directory();
  return { scope: "boot 1, namespace 1", directory, start: 7, hasEnded: () => true };
}

test("a process is gone only for those with its machine and namespace", () => {
  const table = machine();
  const { self } = new LocalProcesses(table);
  const stateFor = (other?: ProcessTable): string => new LocalProcesses(other).stateOf(self);
  expect(stateFor(table)).toBe("gone");
  expect(stateFor({ ...table, hasEnded: () => false })).toBe("running");
  expect(stateFor({ ...table, scope: "boot 1, namespace 2" })).toBe("unknown");
  // A clone of the machine: the same to the kernel, but the process began after they parted.
  expect(stateFor(machine())).toBe("unknown");
  expect(stateFor()).toBe("unknown");
});

test.each(["", "0-0-0000000000000000", "-1-7-0000000000000000", "1-7-0000000000000000", "\0"])(
  "nothing is known of %j",
  (name) => expect(new LocalProcesses(machine()).stateOf(name)).toBe("unknown"),
);

test("a file that others can write proves nothing", () => {
  const table = machine();
  const { self } = new LocalProcesses(table);
  for (const name of readdirSync(table.directory)) chmodSync(join(table.directory, name), 0o666);
  const expected = process.platform === "win32" ? "gone" : "unknown";
  expect(new LocalProcesses(table).stateOf(self)).toBe(expected);
});

test("another copy of the library, or another thread, sees this process run", () => {
  expect(new LocalProcesses(processTable()).stateOf(localProcesses().self)).toBe("running");
});

test("a process outlasts its process group", async () => {
  needs("a POSIX shell");
  const table = machine();
  const [own, other] = [new LocalProcesses(table), new LocalProcesses(table)];
  own.outlivedBy("unknown");
  expect(other.stateOf(own.self)).toBe("running");
  const child = spawn("cat", { detached: true });
  assert(child.pid !== undefined, "it has started");
  own.outlivedBy(child.pid);
  expect(other.stateOf(own.self)).toBe("running");
  child.stdin.end();
  await once(child, "exit");
  expect(other.stateOf(own.self)).toBe("gone");
});

test("a reused id and a zombie have ended", async () => {
  needs("Linux");
  const table = processTable();
  assert(table !== undefined, "Linux has one");
  expect(table.hasEnded(process.pid, table.start)).toBe(false);
  expect(table.hasEnded(process.pid, table.start - 1)).toBe(true);
  // The parent of `sleep` never waits for it.
  const script = "sleep 60 & cut -d' ' -f1,22 /proc/$!/stat; exec cat";
  const parent = spawn("sh", ["-c", script]);
  onTestFinished(() => void parent.stdin.end());
  const [pid = NaN, start = NaN] = String(await once(parent.stdout, "data"))
    .split(" ")
    .map(Number);
  process.kill(pid, "SIGSTOP");
  expect(table.hasEnded(pid, start)).toBe(false);
  process.kill(pid, "SIGKILL");
  await expect.poll(() => table.hasEnded(pid, start), { timeout: 30_000 }).toBe(true);
});
