import { expect, test } from "vitest";
import { threadLimitProblem } from "./limits.ts";

const status = (user: number, threadCount: number): string =>
  `Uid:\t${user}\nVmSize:\t1048576 kB\nRssAnon:\t0 kB\nVmData:\t524288 kB\nThreads:\t${threadCount}\n`;

/** This process has reserved 1 GiB, half of it for data. Its user has 30 threads, and the machine 530. */
function lackWith(more: Readonly<Record<string, string>>): string | undefined {
  const files: Record<string, string> = {
    "/proc/loadavg": "0.10 0.20 0.30 2/530 99\n",
    "/proc/self/cgroup": "0::/service\n",
    "/proc/self/status": status(1000, 11),
    "/proc/1/status": status(0, 500),
    "/proc/7/status": status(1000, 11),
    "/proc/8/status": status(1000, 19),
    ...more,
  };
  return threadLimitProblem({
    read: (path) => files[path.replaceAll("\\", "/")] ?? "",
    processes: () => ["1", "7", "8", "9", "self"],
  });
}

test.for([
  ["Max address space", 3 * 2 ** 30, /^ulimit -v or -d /],
  ["Max data size", 2.5 * 2 ** 30, /^ulimit -v or -d /],
  ["Max processes", 46, /^ulimit -u /],
] as const)("%s must be at least %d", ([name, least, lack]) => {
  const lackAt = (limit: number | string): string | undefined =>
    lackWith({ "/proc/self/limits": `${name}  ${limit}  unlimited\n` });
  expect(lackAt(least - 1)).toMatch(lack);
  expect(lackAt(least)).toBeUndefined();
  expect(lackAt("unlimited")).toBeUndefined();
});

test("a container must allow 16 more threads", () => {
  const lackAt = (limit: string): string | undefined =>
    lackWith({
      "/sys/fs/cgroup/service/pids.current": "30\n",
      "/sys/fs/cgroup/service/pids.max": `${limit}\n`,
    });
  expect(lackAt("45")).toMatch(/pids\.max/);
  expect(lackAt("46")).toBeUndefined();
  expect(lackAt("max")).toBeUndefined();
});

test("a system that shows no limits has room", () => {
  expect(threadLimitProblem({ read: () => "", processes: () => [] })).toBeUndefined();
});
