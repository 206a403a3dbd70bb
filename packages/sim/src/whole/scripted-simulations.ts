import { hostsSimulation } from "./hosts/simulate.ts";
import { platformSimulation } from "./platform/episodes/simulate.ts";
import type { ScriptedSimulation } from "./scripted/simulation.ts";

/** The simulation of a service whose runs are a few episodes. */
export function simulationOf(service: "deploys" | "forming" | "hosts"): ScriptedSimulation {
  if (service === "hosts") return hostsSimulation();
  return platformSimulation(service, service === "deploys" ? "fixed" : "forming");
}
