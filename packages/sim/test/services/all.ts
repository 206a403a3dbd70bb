import { hostsSimulation } from "./hosts/simulate.ts";
import { platformSimulation } from "./platform/episodes/simulate.ts";
import type { ScriptedSimulation } from "../../src/whole/scripted/simulation.ts";
import { simulateWhole } from "../../src/whole/simulate-whole.ts";
import { stateMachinesSimulation } from "./state-machines/simulate.ts";
import { witnessSimulation } from "./witness/simulate.ts";
import { simulate } from "../../src/world/simulate.ts";

/** The services that `npm run sim` has besides those of `quorate sim`. */
export const simulations: ReadonlyMap<string, ScriptedSimulation> = new Map([
  ["deploys", platformSimulation("deploys", "fixed")],
  ["forming", platformSimulation("forming", "forming")],
  ["hosts", hostsSimulation()],
  ["state-machines", stateMachinesSimulation()],
  ["witness", witnessSimulation()],
]);

/** `core`, and the values of `npm run sim -- --service`. */
export const services: readonly string[] = ["core", "registers", "store", ...simulations.keys()];

/** Runs a seed of one of `services`. Throws `SimFailure`. */
export async function simulateService(service: string, seed: number): Promise<unknown> {
  if (service === "core") return simulate(seed);
  if (service === "registers" || service === "store") return simulateWhole(seed, { service });
  const simulation = simulations.get(service);
  if (simulation === undefined) throw new RangeError(`there is no service ${service}`);
  return simulation.simulate(seed);
}
