import { loadHosts, loadReplicas, type Play } from "../overload/simulate.ts";
import { calmPlatformPlan } from "../platform/plan.ts";
import { Platform } from "../platform/platform.ts";
import { scriptedSimulation } from "../scripted/script.ts";
import type { ScriptedSimulation } from "../../../src/whole/scripted/simulation.ts";
import type { RunReport, Writer } from "../../../src/whole/scripted/report.ts";
import { Injector } from "../../../src/whole/state-machines/injector.ts";
import { machinesFormat, wholePlanOf } from "../../../src/whole/state-machines/plan.ts";
import { SlowEpisodes } from "./episodes.ts";
import { drawSlownessPlan, slowFaults, slownessFormat, type SlownessPlan } from "./plan.ts";
import { testbedOfInstances, testbedOfRegisters } from "./testbed.ts";

/** Runs a group through the episodes of `plan`. Throws what the checkers find. */
export async function runSlowness(plan: SlownessPlan, writer?: Writer): Promise<RunReport> {
  writer?.(JSON.stringify(plan));
  const nodes = plan.voters + Number(plan.hasNonVoter);
  const report = await (plan.runs === "instances" ? runStores : runRegisters)(plan, nodes, writer);
  const coverage = new Map(report.coverage);
  for (const { fault } of plan.episodes) coverage.set(fault, (coverage.get(fault) ?? 0) + 1);
  return { ...report, coverage };
}

/** The simulation of groups in which one member or link is slow, or all are. */
export function slownessSimulation(): ScriptedSimulation {
  return scriptedSimulation<SlownessPlan>({
    ...slownessFormat(),
    coverageKinds: slowFaults(),
    drawPlan: drawSlownessPlan,
    run: runSlowness,
  });
}

function runRegisters(plan: SlownessPlan, nodes: number, writer: Writer): Promise<RunReport> {
  const whole = {
    ...wholePlanOf({ ...machinesFormat().calmPlan, seed: plan.seed, nodes, hasDefaults: true }),
    leaseReads: Number(plan.leaseReads),
  };
  const play: Play = (testbed, injector) =>
    new SlowEpisodes(testbedOfRegisters(testbed, plan), injector, plan).play();
  return plan.runs === "hosts"
    ? loadHosts(whole, plan.voters, play, writer)
    : loadReplicas(whole, play, writer);
}

async function runStores(plan: SlownessPlan, nodes: number, writer: Writer): Promise<RunReport> {
  const chosen = { seed: plan.seed, instanceCount: nodes, hasThread: true, writesKeys: true };
  const platform = new Platform({ ...calmPlatformPlan("forming"), ...chosen }, writer);
  platform.start(nodes);
  await platform.heal();
  // The platform's checkers allow warnings only while something is slow.
  const end = platform.conditions.beginSlowness(300);
  await new SlowEpisodes(testbedOfInstances(platform), new Injector(), plan).play();
  end();
  await platform.heal();
  platform.checkers.finish();
  await platform.stop(platform.running);
  return platform.result;
}
