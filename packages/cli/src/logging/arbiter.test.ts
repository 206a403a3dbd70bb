import type { FormingStatus } from "@quorate/runtime";
import { pino } from "pino";
import { expect, onTestFinished, test, vi } from "vitest";
import { logArbiter } from "./arbiter.ts";

test("logs when a group that serves gains or loses its arbiter, and not when its voters change", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const lines: unknown[] = [];
  const log = pino({}, { write: (line) => void lines.push(JSON.parse(line)) });
  const none = { kind: "none", reason: "its target fails" } as const;
  const statuses: Partial<FormingStatus>[] = [
    { arbiter: { kind: "target", voters: [1] } },
    { arbiter: none, phase: "stranded" },
    { arbiter: { kind: "target", voters: [1, 2, 3] } },
    { arbiter: none },
  ];
  const stop = logArbiter(() => ({ phase: "joined", ...statuses.shift() }) as FormingStatus, log);
  while (statuses.length > 0) vi.advanceTimersToNextTimer();
  stop();
  expect(lines).toMatchObject([
    { event: "arbiter", arbiter: "target" },
    { arbiter: "none", msg: expect.stringContaining("none, because its target fails") as unknown },
  ]);
});
