import { shown } from "@quorate/core";
import { anything, checkShape, decodeJson, type Shape } from "@quorate/wire";
import { ScenarioError } from "../../engine/line-parser.ts";

/** A plan that decides a whole run. All its values are JSON. */
export interface ScriptedPlan {
  readonly episodes: readonly unknown[];
}

/** How the plans of one world are written down. */
export interface PlanFormat<Plan extends ScriptedPlan> {
  /** The name of the world, as given to `--service`. */
  readonly service: string;
  /** The plan without episodes in which nothing is unusual. A scenario lists what differs from it. */
  readonly calmPlan: Plan;
  readonly planShape: Shape<Plan>;
}

/** A plan, and the name of the failure with which it ends, or "holds". */
interface ScriptedScenario<Plan> {
  readonly plan: Plan;
  readonly expect: string;
}

/** The fields of `plan` that differ from those of `calm`, except for its episodes. */
export function unusualFieldsOf(
  plan: ScriptedPlan,
  calm: ScriptedPlan,
): readonly (readonly [string, unknown])[] {
  return Object.entries(plan).filter(
    ([name, value]) =>
      name !== "episodes" && JSON.stringify(value) !== JSON.stringify(Reflect.get(calm, name)),
  );
}

/** A scenario as text. */
export function printScriptedScenario<Plan extends ScriptedPlan>(
  { service, calmPlan }: PlanFormat<Plan>,
  { plan, expect }: ScriptedScenario<Plan>,
  comments: readonly string[],
): string {
  return [
    ...comments.map((comment) => `# ${comment}`),
    "level whole",
    `service ${service}`,
    ...unusualFieldsOf(plan, calmPlan).map(
      ([name, value]) => `plan ${name}=${JSON.stringify(value)}`,
    ),
    `expect ${expect}`,
    "",
    ...plan.episodes.map((episode) => `episode ${JSON.stringify(episode)}`),
    "",
  ].join("\n");
}

/** The service that a scenario names. Only the scenarios of worlds with episodes name one. */
export function serviceOfScenario(text: string): string | undefined {
  return /^[ \t]*service (\S+)/m.exec(text)?.[1];
}

/** Parses the output of `printScriptedScenario`. Throws `ScenarioError`. */
export function parseScriptedScenario<Plan extends ScriptedPlan>(
  { service, calmPlan, planShape }: PlanFormat<Plan>,
  text: string,
): ScriptedScenario<Plan> {
  const lines = text.split("\n");
  let plan = calmPlan;
  let expect: string | undefined;
  for (const [offset, raw] of lines.entries()) {
    const line = raw.replace(/^\s*#.*|\s#[^"]*$/s, "").trim();
    const refuse = (problem: string): never => {
      throw new ScenarioError(offset + 1, problem);
    };
    if (["", "level whole", `service ${service}`].includes(line)) continue;
    if (line.startsWith("expect ")) {
      expect = line.slice("expect ".length);
      continue;
    }
    const [, name, json] = /^(?:episode |plan (\w+)=)(.*)$/.exec(line) ?? [];
    if (json === undefined || !Object.hasOwn(calmPlan, name ?? "episodes")) {
      return refuse(`no part of a scenario of ${service}: ${shown(line)}`);
    }
    const value = decodeJson(json, name ?? "an episode", anything, refuse);
    const change = name === undefined ? { episodes: [...plan.episodes, value] } : { [name]: value };
    plan = checkShape({ ...plan, ...change }, "the plan", planShape, refuse);
  }
  if (expect === undefined) {
    throw new ScenarioError(lines.length, "a scenario says what it expects");
  }
  return { plan, expect };
}
