// The service `witness` runs two to four members and a witness, sometimes with a learner, durable state
// machines or typed state. In each episode, members or the witness lag because they are down, cut off or have
// a full disk. Meanwhile random faults may strike, and an operator changes the members, often with a fault in
// the joint configuration. Then one machine is lost with its disk. reach-checker.ts says what must hold
// throughout.
//
// From seed 100 on, a third of the runs give the witness a small disk, a narrow link or both, and flood the group
// with large writes. one-fault.ts has the demands and the bounds of those runs. Another third aims at changes of
// the voters and at the loss of a site, as change-plan.ts describes.
import { asError } from "@quorate/core";
import { checkCalls } from "../../../src/whole/checkers/verdict.ts";
import { demandWholeLiveness } from "../../../src/whole/checks/liveness.ts";
import { checkDisks } from "../../../src/whole/checks/power-loss.ts";
import { scriptedSimulation } from "../scripted/script.ts";
import type { ScriptedSimulation } from "../../../src/whole/scripted/simulation.ts";
import type { RunReport } from "../../../src/whole/scripted/report.ts";
import { summaryOf } from "../../../src/whole/world/summary.ts";
import { WitnessEpisodes } from "./episodes.ts";
import {
  drawWitnessPlan,
  hasFloods,
  witnessCoverageKinds,
  witnessFormat,
  type WitnessPlan,
} from "./plan.ts";
import { plainRegisters, typedRegisters } from "./registers.ts";
import { Traffic } from "./traffic.ts";
import { type WitnessRunOptions, WitnessWorld } from "./world.ts";

/** Runs a group with a witness through the episodes of `plan`. Throws what the checkers find. */
export async function runWitness(
  plan: WitnessPlan,
  options: WitnessRunOptions = {},
): Promise<RunReport> {
  options.writer?.(JSON.stringify(plan));
  const registers = plan.isTyped ? typedRegisters() : plainRegisters();
  const world = new WitnessWorld(plan, registers, options);
  if (plan.isTyped) world.count("typed-state");
  const traffic = new Traffic(world);
  await new WitnessEpisodes(world, traffic, plan).play();
  await demandWholeLiveness(world);
  await checkDisks(world);
  await checkCalls(registers.app, world.log.clientCommands, world.callers.records);
  // A flood has too many writes under way at once for a search.
  if (!hasFloods(plan)) registers.checkHistory?.(world.callers.records);
  traffic.check();
  const { simulatedMs, coverage, ...summary } = summaryOf(world);
  return {
    ...summary,
    tickCount: Math.floor(simulatedMs / 100),
    coverage: new Map<string, number>([...coverage, ...world.counts]),
  };
}

/** Runs `seed` once, and returns its failure without repeating it for a trace. */
export async function runWitnessSeed(seed: number): Promise<{ readonly failure?: Error }> {
  return runWitness(drawWitnessPlan(seed)).then(
    () => ({}),
    (error: unknown) => ({ failure: asError(error) }),
  );
}

/** The simulation of groups with a witness, which lose disks and change their members. */
export function witnessSimulation(): ScriptedSimulation {
  return scriptedSimulation<WitnessPlan>({
    ...witnessFormat(),
    coverageKinds: witnessCoverageKinds(),
    drawPlan: drawWitnessPlan,
    run: (plan, writer) => runWitness(plan, { writer }),
  });
}
