import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { at } from "@quorate/core";
import { freePorts } from "@quorate/node";
import { afterAll, test, vi } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { openStore } from "../src/open-store.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-takeover-"));
afterAll(() => rmSync(directory, { recursive: true }));

/** No lease runs out during a test, so only a proof lets a successor begin. */
const ttlMs = 3_600_000;

const candidate = `
import { once } from "node:events";
import { openStore } from "quorate";
process.stdin.on("end", () => process.exit()).resume();
const store = await openStore(JSON.parse(process.argv[1]));
await store.lead("x", ({ signal }) => (console.log("leads"), once(signal, "abort")), { ttlMs: ${ttlMs} });
`;

test.concurrent("a leader that is killed is replaced without its lease", async (context) => {
  const ports = await freePorts(3);
  const cluster = Object.fromEntries(ports.map((port, place) => [place + 1, `127.0.0.1:${port}`]));
  const leaders: number[] = [];
  const processes = testProcesses(context);
  const children = [1, 2, 3].map((id) => {
    const options = { id, cluster, dataDir: join(directory, String(id)), segmentBytes: 2 ** 16 };
    const argv = ["--input-type=module", "-e", candidate, JSON.stringify(options)];
    const child = processes.node(argv, { cwd: import.meta.dirname, input: "open" });
    child.onLine("stdout", () => leaders.push(id));
    return child;
  });
  await vi.waitUntil(() => leaders.length > 0, { timeout: 60_000 });
  at(children, at(leaders, 0) - 1).signal("SIGKILL");
  await vi.waitUntil(() => leaders.length > 1, { timeout: 60_000 });
  context.expect(new Set(leaders).size).toBe(2);
});

test.concurrent("a member that is opened again frees what it held, whose signal has aborted", async ({
  expect,
}) => {
  const options = { dataDir: join(directory, "alone"), segmentBytes: 2 ** 16 };
  const first = await openStore(options);
  const signal = await new Promise<AbortSignal>((resolve) => {
    const work = (tenure: { signal: AbortSignal }): Promise<unknown> => {
      resolve(tenure.signal);
      return once(tenure.signal, "abort");
    };
    first.lead("x", work, { ttlMs }).catch(() => {});
  });
  await first.lock("kept", { ttlMs });
  // Unlike closing the store, this revokes nothing. And the process lives on.
  await first.replica.close();
  expect(signal.aborted).toBe(true);
  const second = await openStore(options);
  await vi.waitUntil(async () => (await second.count("_quorate/leaders/")) === 0, {
    timeout: 60_000,
  });
  expect(await second.tryLock("kept")).toBeUndefined();
  await Promise.all([first.close(), second.close()]);
});
