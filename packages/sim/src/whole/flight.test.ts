// @module-tag long
import { FlightReplay } from "@quorate/runtime";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { kvApp } from "./apps/kv-app.ts";
import { drawFaultRates, drawWholePlan } from "./plan/plan.ts";
import { runWhole } from "./run.ts";

/** How many seeds are run. */
const seedCount = sized(1, 3, 8);

test(
  "what every replica kept leads to the very state that its core is in",
  { timeout: 0 },
  async () => {
    let stepCount = 0;
    let replayCount = 0;
    for (let seed = 1; seed <= seedCount; seed++) {
      const plan = drawWholePlan(seed);
      const { failure } = await runWhole({
        plan,
        app: kvApp,
        trouble: { kind: "draw", faultRates: drawFaultRates(plan) },
        check: ({ hosts }) => {
          for (const { id, replica } of hosts) {
            const bytes = replica?.flightRecord();
            if (bytes === undefined) continue;
            const replay = new FlightReplay(bytes);
            replay.goTo(replay.stepCount);
            // If a state was altered on purpose, the replica stops, but not because of its core.
            const kind = replay.recordedFailure === undefined ? "same" : "failed-elsewhere";
            expect(replay.verdict, `seed ${seed}, node ${id}`).toEqual({ kind });
            stepCount += replay.stepCount;
            replayCount += 1;
          }
        },
      });
      expect(failure, `seed ${seed}`).toBeUndefined();
    }
    expect(replayCount).toBeGreaterThan(seedCount);
    expect(stepCount).toBeGreaterThan(100 * replayCount);
  },
);
