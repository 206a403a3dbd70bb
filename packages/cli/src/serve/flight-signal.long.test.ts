import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { recordOnSignal } from "./flight-signal.ts";
import { createLog } from "../logging/log.ts";
import { until } from "../../../node/test/until.ts";

test("a signal for a flight record does not end a node that is still starting", async () => {
  needs("signals");
  const dataDir = testProcesses().directory();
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
