import { asError } from "@quorate/core";
import { test } from "vitest";
import { demandFault } from "../../../scripts/suite/expected-failures.ts";
import { type FailingSeeds, knownFaults } from "../../../scripts/suite/known-faults.ts";
import { simulationOf } from "../src/whole/scripted-simulations.ts";
import { simulateWhole } from "../src/whole/simulate-whole.ts";
import { SimFailure, simulate } from "../src/world/simulate.ts";

async function run(service: FailingSeeds["service"], seed: number): Promise<unknown> {
  if (service === "core") return simulate(seed);
  if (service === "registers" || service === "store") return simulateWhole(seed, { service });
  return simulationOf(service).simulate(seed);
}

/** The message of a `SimFailure` ends with a trace, in which a pattern could match by accident. */
function messageOf(error: unknown): string {
  return asError(error instanceof SimFailure ? error.cause : error).message;
}

const cases = knownFaults
  .filter((fault) => "seeds" in fault)
  .flatMap((fault) => fault.seeds.map((seed) => [seed, fault.service, fault] as const));

test.for(cases)("seed %d of %s fails as it is known to", async ([seed, service, fault]) => {
  const messages = await run(service, seed).then(
    () => [],
    (error: unknown) => [messageOf(error)],
  );
  demandFault(fault, messages);
});
