import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { needs } from "../../../../scripts/suite/needs.ts";
import { recordOnSignal } from "./flight-signal.ts";
import { createLog } from "../logging/log.ts";
import { until } from "../../../node/test/until.ts";

test("a signal for a flight record does not end a node that is still starting", async () => {
  needs("signals");
  const dataDir = await mkdtemp(join(tmpdir(), "quorate-flight-"));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const lines: string[] = [];
  const format = { format: "json", level: "info", color: false } as const;
  const log = createLog(1, format, { write: (line) => lines.push(line) });
  const keepRecord = recordOnSignal(log);
  process.kill(process.pid, "SIGUSR2");
  await until("it is logged", () => lines.length === 1);
  expect(lines[0]).toContain("no flight record yet");
  keepRecord({ flightRecord: () => Uint8Array.of(7) }, { dataDir });
  process.kill(process.pid, "SIGUSR2");
  await until("it is written", () => lines.length === 2);
  const { path } = JSON.parse(lines[1] ?? "") as { path: string };
  expect([...(await readFile(path))]).toEqual([7]);
});
