import { hostsSimulation } from "./hosts/simulate.ts";
import { platformSimulation } from "./platform/episodes/simulate.ts";
import type { ScriptedSimulation } from "./scripted/simulation.ts";
import { stateMachinesSimulation } from "./state-machines/simulate.ts";

/** The simulation of a service whose runs are a few episodes. */
export function simulationOf(
  service: "deploys" | "forming" | "hosts" | "state-machines",
): ScriptedSimulation {
  if (service === "hosts") return hostsSimulation();
  if (service === "state-machines") return stateMachinesSimulation();
  return platformSimulation(service, service === "deploys" ? "fixed" : "forming");
}
