// The service `state-machines` demands progress while a fault lasts (L14). The doc comment of
// `stateMachineFaults` lists the faults and the checks. These runs have the default timeouts and a sound
// network, so a single failed call can fail the run. An episode gives the group time to react to its fault,
// and then judges the calls of the next 16 s. On hosts, one of three groups gets the faults.
//
// Three seeds in ten run under strain instead, with slow links, slow disks and too much load. The first
// comment of strain/episodes.ts says what those demand.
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
import {
  drawStrain,
  isStrained,
  noStrain,
  type Strain,
  strainCoverageKinds,
  strainShape,
} from "./strain/plan.ts";
import { runStrained } from "./strain/run.ts";

/** A plan has either faults of its state machines, or loads. */
type ServicePlan = MachinesPlan & Strain;

/** Runs registers through the episodes or the loads of `plan`. Throws what the checkers find. */
export async function runMachines(
  given: MachinesPlan & Partial<Strain>,
  writer?: Writer,
): Promise<RunReport> {
  writer?.(JSON.stringify(given));
  const plan = { ...noStrain, ...given };
  if (plan.loads.length > 0) return runStrained(plan, writer);
  if (plan.onHosts) return runOnHosts(plan, writer);
  const { simulatedMs, ...summary } = await runOnReplicas(plan, { app: kvApp, writer });
  return { ...summary, tickCount: Math.floor(simulatedMs / 100) };
}

/** The simulation of registers whose state machines are slow, hang or fail. Every third seed runs hosts. */
export function stateMachinesSimulation(): ScriptedSimulation {
  const { service, calmPlan, planShape } = machinesFormat();
  return scriptedSimulation<ServicePlan>({
    service,
    calmPlan: { ...calmPlan, ...noStrain },
    planShape: (value, name) => ({ ...planShape(value, name), ...strainShape(value, name) }),
    coverageKinds: [...machineFaultNames, ...strainCoverageKinds],
    drawPlan,
    run: runMachines,
  });
}

function drawPlan(seed: number): ServicePlan {
  const plan = drawMachinesPlan(seed, seed % 3 === 0);
  if (!isStrained(seed)) return { ...plan, ...noStrain };
  return { ...plan, nodes: Math.max(3, plan.nodes), episodes: [], ...drawStrain(seed) };
}
