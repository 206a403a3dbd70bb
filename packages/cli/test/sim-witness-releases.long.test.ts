// Leaders of 0.9.0 do not hold commands back for a change of the voters. Here the first leader runs the
// real program of that release, on the ports of the simulator, and all other nodes run the present source.
import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { importRelease } from "../../../scripts/processes/released.ts";
import type { OpenReplica } from "../../sim/src/whole/computers/world.ts";
import { drawWitnessPlan, type WitnessCoverageKind } from "../../sim/test/services/witness/plan.ts";
import { runWitness } from "../../sim/test/services/witness/simulate.ts";

const release = await importRelease<{ openReplica: OpenReplica; RaftError: typeof RaftError }>(
  "0.9.0",
);
// The checkers recognize errors by their class.
Object.setPrototypeOf(release.RaftError.prototype, RaftError.prototype);

/** Runs `seed` beside the release, and returns what has occurred. Throws what the checkers find. */
async function run(seed: number): Promise<string[]> {
  // Typed state is made for the runtime of its own version.
  const plan = { ...drawWitnessPlan(seed), isTyped: false };
  const { coverage } = await runWitness(plan, { earlierRelease: release.openReplica });
  return [...coverage.keys()];
}

test.for([105, 507])(
  "the witness skips nothing beside a change that a leader of 0.9.0 may have hidden (seed %d)",
  async (seed) => {
    expect(await run(seed)).toContain<WitnessCoverageKind>("skip-refused");
    expect(drawWitnessPlan(seed).episodes).toEqual([{ forcedSkip: "hidden" }]);
  },
);

test.for([687, 798])(
  "after the loss of a leader of 0.9.0, the next one names the nodes that it awaits (seed %d)",
  async (seed) => {
    expect(await run(seed)).toContain<WitnessCoverageKind>("wait-reported");
  },
);
