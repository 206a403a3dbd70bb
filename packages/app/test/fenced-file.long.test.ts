import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "@quorate/node";
import { expect, test, vi } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { sampled } from "../../../scripts/suite/effort.ts";

/** The writes to a file in which one counts only if no greater fence precedes it. */
function writesTo(file: string) {
  let greatest = 0;
  return readFileSync(file, "utf8")
    .split("\n")
    .slice(0, -1)
    .map((line) => {
      const [id, fence, what = ""] = line.split(" ");
      greatest = Math.max(greatest, Number(fence));
      return { id: Number(id), fence: Number(fence), what, counts: Number(fence) === greatest };
    });
}

const calls = sampled(["withLock", "lead"], 1);

test.each(calls)("%s moves on from a stopped and a killed holder", async (call) => {
  const processes = testProcesses();
  const directory = processes.directory();
  const file = join(directory, "file");
  writeFileSync(file, "");
  const ports = await freePorts(3);
  const cluster = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const children = [1, 2, 3].map((id) => {
    const dataDir = join(directory, String(id));
    const options = { call, file, id, cluster, dataDir, tickMs: 30, segmentBytes: 2 ** 16 };
    return processes.fork([new URL("fenced-child.mjs", import.meta.url), JSON.stringify(options)]);
  });
  const written = (prefix: string, after = 0) =>
    vi.waitUntil(
      () => writesTo(file).findLast(({ what, fence }) => what.startsWith(prefix) && fence > after),
      { timeout: 60_000 },
    );

  await written("data");
  writeFileSync(`${file}.stop`, "");
  const stopped = await written("SIGSTOP");
  await written("data", stopped.fence);
  children[stopped.id - 1]?.signal("SIGCONT");
  expect(await written("woke")).toMatchObject({ what: "woke-aware", counts: false });

  const killed = await written("data", stopped.fence);
  children[killed.id - 1]?.signal("SIGKILL");
  expect(await written("data", killed.fence)).toMatchObject({ counts: true });
  const writes = writesTo(file);
  const owners = new Set(writes.map(({ id, fence }) => `${id} ${fence}`));
  expect(owners.size).toBe(new Set(writes.map(({ fence }) => fence)).size);
});
