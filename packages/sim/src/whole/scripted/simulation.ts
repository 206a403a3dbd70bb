import { minimize } from "../../engine/minimize.ts";
import { SimFailure } from "../../world/simulate.ts";
import { nameWholeFailure } from "../checks/failure.ts";
import {
  type PlanFormat,
  printScriptedScenario,
  type ScriptedPlan,
  unusualFieldsOf,
} from "./scenario.ts";
import type { RunReport, Writer } from "./report.ts";

/** What can be done with a world that runs through episodes. */
export interface ScriptedSimulation {
  readonly coverageKinds: readonly string[];
  /** Runs the plan that `seed` draws. Throws `SimFailure`, with the end of the trace. */
  simulate(seed: number, writer?: Writer): Promise<RunReport>;
  /** The smallest scenario in which `seed` still fails in the same way, or undefined if it does not fail. */
  shrink(seed: number): Promise<string | undefined>;
  /** Reads a scenario without playing it. Throws `ScenarioError`. */
  parse(text: string): unknown;
  /** Plays a scenario. Its `outcome` is the name of a failure, or "holds". Throws `ScenarioError`. */
  play(
    text: string,
    writer?: Writer,
  ): Promise<{ readonly outcome: string; readonly expect: string; readonly failure?: Error }>;
}

/** How many lines of its trace a failure includes. */
const tailLineCount = 40;

/** Describes the `failure` of a seed. `repeat` runs the seed again, for the end of its trace. */
export async function explainFailure(
  service: string,
  seed: number,
  failure: Error,
  repeat: (writer: Writer) => Promise<Error | undefined>,
): Promise<SimFailure> {
  const lines: string[] = [];
  const again = await repeat((line) => {
    lines.push(line);
    if (lines.length > 2 * tailLineCount) lines.splice(0, tailLineCount);
  });
  const isSame = again?.message === failure.message;
  const message = [
    `seed ${seed}: ${failure.name}: ${failure.message}`,
    ...(isSame ? [] : ["and not again when repeated: the simulation is not deterministic"]),
    ...lines.slice(-tailLineCount),
    `repeat it with: npm run sim -- --level whole --service ${service} --seed ${seed} --print`,
  ].join("\n");
  return new SimFailure(seed, message, failure);
}

/**
 * Shrinks the plan of a seed that has failed, in at most `trialCountMax` runs of `failureOf`. Returns the
 * smallest scenario that fails in the same way, and its failure.
 */
export async function shrinkFailure<Plan extends ScriptedPlan>(
  format: PlanFormat<Plan>,
  found: { readonly seed: number; readonly plan: Plan; readonly failure: Error },
  failureOf: (plan: Plan) => Promise<Error | undefined>,
  trialCountMax: number = Number.POSITIVE_INFINITY,
): Promise<{ readonly text: string; readonly failure: Error }> {
  let { failure } = found;
  let trialCount = 0;
  const expect = nameWholeFailure(failure);
  const plan = await shrinkPlan(found.plan, format.calmPlan, async (candidate) => {
    const other = ++trialCount > trialCountMax ? undefined : await failureOf(candidate);
    if (other === undefined || nameWholeFailure(other) !== expect) return false;
    failure = other;
    return true;
  });
  const comments = [failure.message.split("\n")[0] ?? "", `Found with seed ${found.seed}.`];
  return { text: printScriptedScenario(format, { plan, expect }, comments), failure };
}

/** Removes episodes from `plan`, and replaces its values by those of `calm`, as long as it still `fails`. */
async function shrinkPlan<Plan extends ScriptedPlan>(
  plan: Plan,
  calm: Plan,
  fails: (candidate: Plan) => Promise<boolean>,
): Promise<Plan> {
  // Episodes go first, since each one that is removed makes all later trials shorter.
  const episodes = await minimize(plan.episodes, (some) => fails({ ...plan, episodes: some }));
  const planWith = (fields: readonly (readonly [string, unknown])[]): Plan => ({
    ...calm,
    ...Object.fromEntries(fields),
    episodes,
  });
  return planWith(await minimize(unusualFieldsOf(plan, calm), (some) => fails(planWith(some))));
}
