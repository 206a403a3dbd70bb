// The data directory of an application is deleted while the application writes.
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { openStore, restoreSnapshot } from "quorate";
import { describe, test, type TestContext } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";

const program = fileURLToPath(new URL("deleted-child.mjs", import.meta.url));
const timeoutMs = 120_000;

type Way = "lone" | "fixed" | "instance";

async function newApplication(context: TestContext, way: Way, thread: string, pauseMs: number) {
  needs("POSIX files");
  const processes = testProcesses(context);
  const cwd = processes.directory();
  const [port] = await freePorts(1);
  const env = {
    QUORATE_THREAD: thread,
    ...(way === "fixed" && { QUORATE_CLUSTER: `127.0.0.1:${port}` }),
    ...(way === "instance" && { QUORATE_DISCOVER: "local" }),
  };
  const inherits = (name: string): boolean => !name.startsWith("QUORATE_");
  const start = (patience: "default" | "patient" = "default", own = {}): Subprocess =>
    processes.node([program, way, `${pauseMs}`, patience], {
      cwd,
      inherits,
      env: { ...env, ...own },
    });
  return { start, dataDir: join(cwd, "quorate-data"), newDirectory: () => processes.directory() };
}

/** The count that `child` was last told, and the count in the file that its warning names. */
async function countsOf(child: Subprocess, dataDir: string) {
  await child.exited;
  const [, snapshot = child.stderr] =
    /^quorate: .* is saved in (\S+\.qsnap)/m.exec(child.stderr) ?? [];
  return { saved: await countIn(snapshot, dataDir), acknowledged: lastCountOf(child) };
}

function lastCountOf({ stdout }: Subprocess): number {
  return Number(/(\d+)\n(ready \w+\n)*$/.exec(stdout)?.[1]);
}

/** Restores `snapshot` into `dataDir`, and returns its count. */
async function countIn(snapshot: string, dataDir: string): Promise<number> {
  const { clusterId } = await restoreSnapshot({ snapshot, dataDir });
  await using store = await openStore({ dataDir, clusterId });
  return Number((await store.get("count", { timeoutMs }))?.value);
}

describe.concurrent("an application whose data directory is deleted", { timeout: 360_000 }, () => {
  test.for<[Way, string, number]>([
    ["lone", "1", 200],
    ["fixed", "1", 200],
    ["fixed", "1", 0],
    ["fixed", "0", 0],
    ["instance", "1", 0],
    ["instance", "0", 200],
  ])("saves all acknowledged writes: %s, thread %s, pauses of %i ms", async (given, context) => {
    const { start, dataDir, newDirectory } = await newApplication(context, ...given);
    const child = start();
    await child.printed(/^counted 3$/m, timeoutMs);
    rmSync(dataDir, { recursive: true, maxRetries: 100, retryDelay: 0 });
    const { saved, acknowledged } = await countsOf(child, newDirectory());
    context.expect([acknowledged, acknowledged + 1]).toContain(saved);
    await start().printed(/^quorate: log_lost: .* has no log.* was saved in /m, timeoutMs);
  });

  test.for<[string, Way, string]>([
    ["close", "lone", "0"],
    ["close", "fixed", "1"],
    ["close", "instance", "1"],
    ["exit", "fixed", "1"],
  ])(
    "saves at a %s that follows at once: %s, thread %s",
    async ([ENDING, way, thread], context) => {
      const { start, newDirectory } = await newApplication(context, way, thread, 0);
      const counts = await countsOf(start("patient", { ENDING }), newDirectory());
      context.expect(counts).toEqual({ saved: 1, acknowledged: 1 });
    },
  );

  test.for(["0", "1"])(
    "stays, unready, while it cannot save: thread %s",
    async (thread, context) => {
      const { start, dataDir, newDirectory } = await newApplication(context, "fixed", thread, 200);
      const child = start("patient");
      await child.printed(/^counted 3$/m, timeoutMs);
      rmSync(dataDir, { recursive: true });
      writeFileSync(dataDir, "");
      await child.printed(/cannot save its state, and keeps trying/, timeoutMs);
      process.kill(child.pid, "SIGUSR2");
      context.expect(await child.printed(/^ready (\w+)\n/m, timeoutMs)).toBe("false");
      rmSync(dataDir);
      const { saved, acknowledged } = await countsOf(child, newDirectory());
      context.expect([acknowledged, acknowledged + 1]).toContain(saved);
    },
  );

  test.for(["0", "1"])(
    "saves at SIGTERM, and names the file: thread %s",
    async (thread, context) => {
      const { start, dataDir, newDirectory } = await newApplication(
        context,
        "instance",
        thread,
        200,
      );
      const child = start("patient");
      await child.printed(/^counted 3$/m, timeoutMs);
      rmSync(dataDir, { recursive: true, maxRetries: 100, retryDelay: 0 });
      writeFileSync(dataDir, "");
      await child.printed(/cannot save its state, and keeps trying/, timeoutMs);
      // The process must not save before it has the signal.
      child.signal("SIGSTOP");
      rmSync(dataDir);
      child.signal("SIGTERM");
      child.signal("SIGCONT");
      const { saved, acknowledged } = await countsOf(child, newDirectory());
      context.expect([acknowledged, acknowledged + 1]).toContain(saved);
    },
  );

  test("is saved by three busy members, although all are killed when the first ends", async (context) => {
    const { start, dataDir, newDirectory } = await newApplication(context, "fixed", "1", 20);
    const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const children = addresses.map(() => start("default", { QUORATE_CLUSTER: addresses.join() }));
    for (const child of children) await child.printed(/^counted /m, timeoutMs);
    rmSync(dataDir, { recursive: true, maxRetries: 100, retryDelay: 0 });
    await Promise.race(children.map(({ exited }) => exited));
    await Promise.all(children.map((child) => child.kill()));
    const saved: number[] = [];
    for (const name of readdirSync(dirname(dataDir), { recursive: true, encoding: "utf8" })) {
      if (!/rescued-[^/]*\.qsnap$/.test(name)) continue;
      saved.push(await countIn(join(dirname(dataDir), name), newDirectory()));
    }
    context
      .expect(Math.max(...saved))
      .toBeGreaterThanOrEqual(Math.max(...children.map(lastCountOf)));
  });

  test("is saved by the last of three processes that share it, although that one is idle", async (context) => {
    const { start, dataDir, newDirectory } = await newApplication(
      context,
      "instance",
      "1",
      3_600_000,
    );
    const children: Subprocess[] = [];
    for (const count of [1, 2, 3]) {
      const child = start();
      children.push(child);
      await child.printed(new RegExp(`^counted ${count}$`, "m"), timeoutMs);
    }
    const [first, second, last] = children as [Subprocess, Subprocess, Subprocess];
    for (const child of [first, second]) child.signal("SIGSTOP");
    rmSync(dataDir, { recursive: true, maxRetries: 100, retryDelay: 0 });
    await Promise.all([first.kill(), second.kill()]);
    context.expect(await countsOf(last, newDirectory())).toEqual({ saved: 3, acknowledged: 3 });
  });
});
