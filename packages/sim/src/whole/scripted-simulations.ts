import { hostsSimulation } from "./hosts/simulate.ts";
import { overloadSimulation } from "./overload/simulate.ts";
import { platformSimulation } from "./platform/episodes/simulate.ts";
import type { ScriptedSimulation } from "./scripted/simulation.ts";
import { slownessSimulation } from "./slowness/simulate.ts";
import { stateMachinesSimulation } from "./state-machines/simulate.ts";
import { witnessSimulation } from "./witness/simulate.ts";

/** The simulation of a service whose runs are a few episodes. */
export function simulationOf(
  service: "deploys" | "forming" | "hosts" | "state-machines" | "overload" | "slowness" | "witness",
): ScriptedSimulation {
  if (service === "hosts") return hostsSimulation();
  if (service === "state-machines") return stateMachinesSimulation();
  if (service === "overload") return overloadSimulation();
  if (service === "slowness") return slownessSimulation();
  if (service === "witness") return witnessSimulation();
  return platformSimulation(service, service === "deploys" ? "fixed" : "forming");
}
