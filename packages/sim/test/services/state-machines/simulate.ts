// The service `state-machines` demands progress while a fault lasts (L14). The doc comment of
// `stateMachineFaults` lists the faults and the checks. These runs have the default timeouts and a sound
// network, so a single failed call can fail the run. An episode gives the group time to react to its fault,
// and then judges the calls of the next 16 s. On hosts, one of three groups gets the faults.
import { kvApp } from "../../../src/whole/apps/kv-app.ts";
import { machineFaultNames } from "../../../src/whole/plan/coverage.ts";
import { scriptedSimulation } from "../scripted/script.ts";
import type { ScriptedSimulation } from "../../../src/whole/scripted/simulation.ts";
import type { RunReport, Writer } from "../../../src/whole/scripted/report.ts";
import { runOnHosts } from "./on-hosts.ts";
import { runOnReplicas } from "../../../src/whole/state-machines/on-replicas.ts";
import {
  drawMachinesPlan,
  machinesFormat,
  type MachinesPlan,
} from "../../../src/whole/state-machines/plan.ts";

/** Runs registers through the episodes of `plan`. Throws what the checkers find. */
export async function runMachines(plan: MachinesPlan, writer?: Writer): Promise<RunReport> {
  writer?.(JSON.stringify(plan));
  if (plan.onHosts) return runOnHosts(plan, writer);
  const { simulatedMs, ...summary } = await runOnReplicas(plan, { app: kvApp, writer });
  return { ...summary, tickCount: Math.floor(simulatedMs / 100) };
}

/** The simulation of registers whose state machines are slow, hang or fail. Every third seed runs hosts. */
export function stateMachinesSimulation(): ScriptedSimulation {
  return scriptedSimulation<MachinesPlan>({
    ...machinesFormat(),
    coverageKinds: machineFaultNames,
    drawPlan: (seed) => drawMachinesPlan(seed, seed % 3 === 0),
    run: runMachines,
  });
}
