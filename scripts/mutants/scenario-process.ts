import { readFileSync } from "node:fs";
import process from "node:process";

/**
 * A process that plays one scenario, of either level, in the simulator next to it, and prints `holds` or the
 * name of the failure. Argument: the path of the scenario.
 */

/** What it prints: `holds`, or the name of a failure. */
export type ScenarioOutcome = string;

/** What is needed of the simulator. */
interface Simulator {
  isWholeScenario(text: string): boolean;
  playWhole(text: string): Promise<{ readonly outcome: string }>;
  parseScenario(text: string): unknown;
  play(scenario: unknown): { readonly error: Error | undefined };
  nameFailure(error: Error): string;
}

function isSimulator(module: unknown): module is Simulator {
  return typeof module === "object" && module !== null && "playWhole" in module;
}

async function outcomeOf(text: string): Promise<ScenarioOutcome> {
  const url = new URL("simulator.mjs", import.meta.url);
  const simulator: unknown = await import(url.href);
  if (!isSimulator(simulator)) throw new TypeError("the simulator plays no scenarios");
  if (simulator.isWholeScenario(text)) return (await simulator.playWhole(text)).outcome;
  const { error } = simulator.play(simulator.parseScenario(text));
  return error === undefined ? "holds" : simulator.nameFailure(error);
}

const [, , path = ""] = process.argv;
process.stdout.write(`${await outcomeOf(readFileSync(path, "utf8"))}\n`);
