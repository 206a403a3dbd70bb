import { shortened } from "@quorate/core";
import {
  coverageKinds,
  isWholeScenario,
  nameFailure,
  type Observer,
  parseScenario,
  type Plan,
  play,
  playWhole,
  type RunReport,
  type ScriptedSimulation,
  serviceOfScenario,
  shrink,
  shrinkWhole,
  simulate,
  simulateWhole,
  storeCoverageKinds,
  wholeCoverageKinds,
  wholeServiceOf,
} from "@quorate/sim";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { isBuiltIn, type Level, services, type Simulations, type Subject } from "./settings.ts";
import type { TraceFiles } from "./trace-files.ts";

/** Receives the details of a run. */
export interface Viewer {
  /** Called with every line of the readable trace. */
  readonly writer?: ((line: string) => void) | undefined;
  /** The files for the events of a core-level run. */
  readonly files?: TraceFiles | undefined;
}

/** How a scenario ended. */
export interface ScenarioEnd {
  /** The name of the failure, or "holds". */
  readonly outcome: string;
  /** The expected outcome, according to the scenario. */
  readonly expect: string;
  /** What went wrong, in full. */
  readonly message: string | undefined;
}

/** What one seed of a campaign simulates. */
export function subjectOf({ level, service }: Subject, seed: number): Subject {
  return level === "core" ? { level } : { level, service: service ?? wholeServiceOf(seed) };
}

/** The simulation of `service`, which is not built in. Throws a usage error if there is none. */
function simulationOf(simulations: Simulations, service: string): ScriptedSimulation {
  const simulation = simulations.get(service);
  if (simulation !== undefined) return simulation;
  const names = [...services, ...simulations.keys()].join(", ");
  const what = `there is no service ${shortened(service)}: the services are ${names}`;
  throw new CommandError(what, exitStatus.usage);
}

/**
 * Runs one seed. Throws if the run fails, and throws a `CommandError` if there is a problem with the files
 * of its viewer.
 */
export async function runSeed(
  simulations: Simulations,
  subject: Subject,
  seed: number,
  viewer: Viewer = {},
): Promise<RunReport> {
  const { writer, files } = viewer;
  const { level, service } = subjectOf(subject, seed);
  if (service !== undefined && !isBuiltIn(service)) {
    return simulationOf(simulations, service).simulate(seed, writer);
  }
  if (level === "whole") return simulateWhole(seed, { writer, service });
  const observe = files && (({ options }: Plan): readonly Observer[] => files.observers(options));
  try {
    return simulate(seed, { writer, observe, raft: files?.raft });
  } catch (error) {
    // A full disk does not make the seed a failure.
    throw error instanceof Error && error.cause instanceof CommandError ? error.cause : error;
  }
}

/** The smallest scenario in which a failed seed still fails, as text; undefined if none was found. */
export async function shrinkSeed(
  simulations: Simulations,
  subject: Subject,
  seed: number,
): Promise<string | undefined> {
  const { level, service } = subjectOf(subject, seed);
  if (service !== undefined && !isBuiltIn(service)) {
    return simulationOf(simulations, service).shrink(seed);
  }
  return level === "core" ? (await shrink(seed))?.text : shrinkWhole(seed, undefined, service);
}

/** The level of a scenario. */
export function levelOf(text: string): Level {
  return isWholeScenario(text) ? "whole" : "core";
}

/**
 * Plays a scenario of either level. Throws `ScenarioError` for an invalid text, and a `CommandError` if
 * there is a problem with the files of its viewer.
 */
export async function playText(
  simulations: Simulations,
  text: string,
  viewer: Viewer = {},
): Promise<ScenarioEnd> {
  if (levelOf(text) === "whole") {
    const service = serviceOfScenario(text);
    const { outcome, expect, failure } = await (service !== undefined && !isBuiltIn(service)
      ? simulationOf(simulations, service).play(text, viewer.writer)
      : playWhole(text, { writer: viewer.writer }));
    return { outcome, expect, message: failure?.message };
  }
  const scenario = parseScenario(text);
  const { writer, files } = viewer;
  const { error } = play(scenario, { writer, observers: files?.observers(scenario.cast.raft) });
  const { expect } = scenario;
  if (error instanceof CommandError) throw error;
  if (error === undefined) return { outcome: "holds", expect, message: undefined };
  const message = error instanceof Error ? error.message : nameFailure(error);
  return { outcome: nameFailure(error), expect, message };
}

/** Everything that must have occurred in a range of runs on this level for their success to mean anything. */
export function kindsOf(simulations: Simulations, { level, service }: Subject): readonly string[] {
  if (level === "core") return coverageKinds;
  if (service === undefined) return [...new Set([...wholeCoverageKinds, ...storeCoverageKinds])];
  if (!isBuiltIn(service)) return simulationOf(simulations, service).coverageKinds;
  return service === "store" ? storeCoverageKinds : wholeCoverageKinds;
}
