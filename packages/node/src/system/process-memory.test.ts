import os from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { processBytesMax } from "./process-memory.ts";

const mebi = 1024 * 1024;

/** A process in a container, whose limits are those of `files`. */
function bytesMaxWith(files: Readonly<Record<string, string>>): number {
  return processBytesMax((path) => files[path] ?? "");
}

test("processBytesMax is what the machine has, unless something limits the process", () => {
  expect(bytesMaxWith({})).toBeLessThanOrEqual(os.totalmem());
  expect(bytesMaxWith({})).toBeGreaterThan(64 * mebi);
});

test("processBytesMax heeds every group that the process is in", () => {
  const files = {
    "/proc/self/cgroup": "0::/system.slice/quorate.service\n",
    "/sys/fs/cgroup/system.slice/quorate.service/memory.max": "max\n",
    "/sys/fs/cgroup/system.slice/memory.max": `${50 * mebi}\n`,
  };
  expect(bytesMaxWith(files)).toBe(50 * mebi);
});

/** What version 1 shows where no limit is set. */
const unlimited = "9223372036854771712";

/** The files of a group of version 1 that has a reservation of 20 MiB. */
function groupV1(path: string, limit: number | string, outerLimit = limit): Record<string, string> {
  const folder = `/sys/fs/cgroup/memory${path}`;
  return {
    "/proc/self/cgroup": "5:cpu,cpuacct:/other\n4:memory:/ecs/task\n0::/\n",
    [`${folder}/memory.limit_in_bytes`]: `${limit}\n`,
    [`${folder}/memory.soft_limit_in_bytes`]: `${20 * mebi}\n`,
    [`${folder}/memory.stat`]: `rss 4096\nhierarchical_memory_limit ${outerLimit}\n`,
  };
}

/** Lets Node.js report a limit of `bytes`, or none for 0. */
function constrain(bytes: number): void {
  const spy = vi.spyOn(process, "constrainedMemory").mockReturnValue(bytes);
  onTestFinished(() => spy.mockRestore());
}

test.each([
  ["its own limit", { ...groupV1("", unlimited), ...groupV1("/ecs/task", 50 * mebi) }, 50 * mebi],
  ["the limit of a group that is mounted as the root", groupV1("", 50 * mebi), 50 * mebi],
  ["the limit of a group that it cannot see", groupV1("", unlimited, 50 * mebi), 50 * mebi],
  ["the machine's memory if it has no limit", groupV1("", unlimited), os.totalmem()],
  ["what Node.js says if it has no files", { "/proc/self/cgroup": "4:memory:/a\n" }, 20 * mebi],
])("under cgroup v1, a container with a reservation gets %s", (_, files, bytes) => {
  constrain(20 * mebi);
  expect(bytesMaxWith(files)).toBe(bytes);
});

test.each([
  ["/init.scope", "memory.max"],
  ["/system.slice/quorate.service", "memory.high"],
  ["/", "memory.max"],
])("under cgroup v2, a process in %s heeds %s at the root of its container", (group, name) => {
  constrain(0);
  const files = {
    "/proc/self/cgroup": `1:name=systemd:/\n0::${group}\n`,
    [`/sys/fs/cgroup${group}/memory.max`]: "max\n",
    [`/sys/fs/cgroup/${name}`]: `${50 * mebi}\n`,
  };
  expect(bytesMaxWith(files)).toBe(50 * mebi);
});

test("processBytesMax heeds ulimit, which counts what is reserved", () => {
  const limits = (data: string, space: string): string =>
    `Limit                     Soft Limit           Hard Limit           Units\n` +
    `Max data size             ${data}            unlimited            bytes\n` +
    `Max address space         ${space}            unlimited            bytes\n`;
  const status = "VmSize:\t  700000 kB\nRssAnon:\t   20000 kB\nVmData:\t   50000 kB\n";
  const files = (data: string, space: string): Record<string, string> => ({
    "/proc/self/limits": limits(data, space),
    "/proc/self/status": status,
  });
  expect(bytesMaxWith(files("102400000", "unlimited"))).toBe(102_400_000 - 30_000 * 1024);
  expect(bytesMaxWith(files("unlimited", "768000000"))).toBe(768_000_000 - 680_000 * 1024);
  expect(bytesMaxWith(files("unlimited", "unlimited"))).toBe(bytesMaxWith({}));
});
