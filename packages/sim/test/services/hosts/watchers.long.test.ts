import { expect, test } from "vitest";
import { sized } from "../../../../../scripts/suite/effort.ts";
import { drawHostsPlan } from "./plan.ts";
import { runHosts } from "./simulate.ts";

test("live queries and slow life cycles keep their promises under the faults of hosts", async () => {
  let changeCount = 0;
  for (let seed = 1; seed <= sized(24, 24, 400); seed++) {
    const { coverage } = await runHosts(drawHostsPlan(seed), undefined, true).catch(
      (cause: unknown) => {
        throw new Error(`seed ${seed} has failed`, { cause });
      },
    );
    changeCount += coverage.get("live-answer-changed") ?? 0;
  }
  expect(changeCount).toBeGreaterThan(50);
});
