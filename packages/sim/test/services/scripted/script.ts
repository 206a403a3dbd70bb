import { asError } from "@quorate/core";
import { nameWholeFailure } from "../../../src/whole/checks/failure.ts";
import type { RunReport, Writer } from "../../../src/whole/scripted/report.ts";
import {
  parseScriptedScenario,
  type PlanFormat,
  type ScriptedPlan,
} from "../../../src/whole/scripted/scenario.ts";
import {
  explainFailure,
  type ScriptedSimulation,
  shrinkFailure,
} from "../../../src/whole/scripted/simulation.ts";

/** What a world that runs through episodes provides. */
export interface Script<Plan extends ScriptedPlan> extends PlanFormat<Plan> {
  /** Everything that must have occurred in a range of runs, or the range proves little. */
  readonly coverageKinds: readonly string[];
  drawPlan(seed: number): Plan;
  /** Runs `plan`, in the same way each time. Throws what the checkers find. */
  run(plan: Plan, writer?: Writer): Promise<RunReport>;
}

/** Adds seeds, shrinking and scenarios to `script`. */
export function scriptedSimulation<Plan extends ScriptedPlan>(
  script: Script<Plan>,
): ScriptedSimulation {
  const failureOf = (plan: Plan, writer?: Writer): Promise<Error | undefined> =>
    script.run(plan, writer).then(() => undefined, asError);
  return {
    coverageKinds: script.coverageKinds,
    async simulate(seed, writer) {
      const plan = script.drawPlan(seed);
      try {
        return await script.run(plan, writer);
      } catch (error) {
        throw await explainFailure(script.service, seed, asError(error), (own) =>
          failureOf(plan, own),
        );
      }
    },
    async shrink(seed) {
      const drawn = script.drawPlan(seed);
      const first = await failureOf(drawn);
      if (first === undefined) return undefined;
      return (await shrinkFailure(script, { seed, plan: drawn, failure: first }, failureOf)).text;
    },
    parse: (text) => parseScriptedScenario(script, text),
    async play(text, writer) {
      const { plan, expect } = parseScriptedScenario(script, text);
      const failure = await failureOf(plan, writer);
      if (failure === undefined) return { outcome: "holds", expect };
      return { outcome: nameWholeFailure(failure), expect, failure };
    },
  };
}
