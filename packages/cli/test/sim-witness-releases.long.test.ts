// Leaders of 0.8.0 and 0.9.0 do not hold commands back for a change of the voters. Here the first leader runs the
// real program of such a release, on the ports of the simulator, and all other nodes run the present source.
import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { importRelease } from "../../../scripts/processes/released.ts";
import type { OpenReplica } from "../../sim/src/whole/computers/world.ts";
import { drawWitnessPlan, type WitnessCoverageKind } from "../../sim/test/services/witness/plan.ts";
import { runWitness } from "../../sim/test/services/witness/simulate.ts";

async function load(version: string): Promise<OpenReplica> {
  const release = await importRelease<{ openReplica: OpenReplica; RaftError: typeof RaftError }>(
    version,
  );
  // The checkers recognize errors by their class.
  Object.setPrototypeOf(release.RaftError.prototype, RaftError.prototype);
  return release.openReplica;
}

const releases = { "0.8.0": await load("0.8.0"), "0.9.0": await load("0.9.0") };

/** Runs `seed` beside a release, and returns what has occurred. Throws what the checkers find. */
async function run(version: keyof typeof releases, seed: number): Promise<string[]> {
  // Typed state is made for the runtime of its own version.
  const plan = { ...drawWitnessPlan(seed), isTyped: false };
  const { coverage } = await runWitness(plan, { earlierRelease: releases[version] });
  return [...coverage.keys()];
}

test.for([
  ["0.9.0", 105],
  ["0.9.0", 507],
  ["0.8.0", 105],
] as const)(
  "the witness skips nothing beside a change that a leader of %s may have hidden (seed %d)",
  async ([version, seed]) => {
    expect(await run(version, seed)).toContain<WitnessCoverageKind>("skip-refused");
    expect(drawWitnessPlan(seed).episodes).toEqual([{ forcedSkip: "hidden" }]);
  },
);

test.for([
  ["0.9.0", 687],
  ["0.9.0", 798],
] as const)(
  "after the loss of a leader of %s, the next one names the nodes that it awaits (seed %d)",
  async ([version, seed]) => {
    expect(await run(version, seed)).toContain<WitnessCoverageKind>("wait-reported");
  },
);
