import { expect, test } from "vitest";
import { Trace } from "../../../src/engine/trace.ts";
import { Timeline, usPerMs } from "../../../src/whole/ports/timeline.ts";
import { beginGracePeriod } from "./grace.ts";

test.for([
  { membership: "fixed", lastStartMs: -5000, periodMs: 16_000 },
  { membership: "fixed", lastStartMs: 4000, periodMs: 20_000 },
  { membership: "fixed", lastStartMs: 14_000, periodMs: 26_000 },
  { membership: "forming", lastStartMs: 4000, periodMs: 31_000 },
] as const)(
  "with $membership members and a run of 1 s at $lastStartMs ms, a process has $periodMs ms to end",
  async ({ membership, lastStartMs, periodMs }) => {
    const timeline = new Timeline(new Trace(undefined));
    const failures: unknown[] = [];
    const world = {
      timeline,
      plan: { membership, jobs: [{ runMs: 1000 }] },
      conditions: { callMs: 0, now: () => timeline.now / usPerMs },
      broken: (failure: unknown) => void failures.push(failure),
    };
    const process = { name: "p", life: { isAlive: true }, application: { lastStartMs }, end() {} };
    beginGracePeriod(world, process, () => false);
    while (failures.length === 0) await timeline.advance();
    expect(failures).toMatchObject([{ stall: "not-stopped" }]);
    expect(timeline.now / usPerMs).toBe(periodMs);
  },
);
