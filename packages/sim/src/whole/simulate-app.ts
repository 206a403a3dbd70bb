import { asError, checkFlag, isSafe, RaftError, recognizeCopies } from "@quorate/core";
import { refuse } from "@quorate/runtime";
import type { App } from "./apps/app.ts";
import type { CallRecord } from "./apps/call.ts";
import type { Committed } from "./checkers/one-log.ts";
import type { WholeCoverageKind } from "./plan/coverage.ts";
import { nameWholeFailure } from "./checks/failure.ts";
import { drawFaultRates, drawWholePlan } from "./plan/plan.ts";
import { runWhole } from "./run.ts";
import {
  labelsOf,
  parseWholeScenario,
  printWholeScenario,
  type WholeScenario,
} from "./decisions/scenario.ts";
import { parseScriptedScenario, serviceOfScenario } from "./scripted/scenario.ts";
import { shrinkFailure } from "./scripted/simulation.ts";
import { drawMachinesPlan, machinesFormat } from "./state-machines/plan.ts";
import { runOnReplicas } from "./state-machines/on-replicas.ts";
import { replay, shrinkDecisions, type Setup } from "./shrink.ts";

/** How to simulate a service. Only `stateMachine` and `workload` are required. */
export interface SimulateAppOptions<Query, Answer> extends App<Query, Answer> {
  /**
   * The worlds to run in: a list of seeds, or a number of seeds, starting with 1.
   *
   * @default 100
   */
  readonly seeds?: number | readonly number[];

  /**
   * Scenarios of failures that have been fixed, as provided by `AppFailure.scenario`. They run
   * first.
   *
   * To choose one of the `stateMachineFaults` yourself, give a text like the following. `on` is
   * `leader`, `follower`, `minority`, `all` or `joiner`, `ms` is the time for each command or call,
   * and `writers` is the number of additional clients that write together.
   *
   * ```text
   * service state-machines
   * expect holds
   * episode {"fault":"apply-blocks-per-command","on":"all","ms":5,"writers":300}
   * ```
   */
  readonly scenarios?: readonly string[];

  /**
   * Whether each seed has a second run, in which the state machine is made slow, or made to hang or to fail,
   * on some replicas or on all. That run has the default timeouts, and checks while the fault lasts that the
   * group serves if a majority of its state machines is sound.
   *
   * It also checks that the faulty replica has a finding, and otherwise throws an `AppFailure`.
   * Your code meets long batches, late restores and repeated restarts. The faults are:
   *
   * - `apply-awaits-per-command` and `apply-awaits-per-call`: `apply` takes time, during which the
   *   process does other work.
   * - `apply-blocks-per-command` and `apply-blocks-per-call`: `apply` blocks the process.
   * - `restore-awaits`: `restore` takes up to 90 seconds.
   * - `apply-hangs`, `query-hangs`, `digest-hangs`, `pin-hangs` and `restore-hangs`: the call does
   *   not return while the fault lasts.
   * - `apply-throws`, `restore-throws` and `save-throws`: every call fails before it reaches your
   *   code, also after a restart.
   *
   * @default false
   */
  readonly stateMachineFaults?: boolean;

  /** Examines a finished run, and throws if anything is wrong. */
  readonly check?: (run: FinishedRun<Query, Answer>) => void | Promise<void>;

  /** Called after every successful run, and awaited, so that a program can show its progress. */
  readonly onRun?: (run: AppRun) => void | Promise<void>;

  /** Receives every line of the trace. Best used with a single seed. */
  readonly writer?: (line: string) => void;

  /**
   * The maximum number of runs in the search for the smallest scenario of a failure.
   *
   * @default 1000
   */
  readonly shrinkRunsMax?: number;
}

/** A run that has ended, and passed all other checks. */
export interface FinishedRun<Query, Answer> {
  /** The committed commands, in order, with the results of the state machines. */
  readonly commands: readonly Committed[];
  /** All calls of all clients, and how they ended. */
  readonly calls: readonly CallRecord<Query, Answer>[];
}

/** One successful run. */
export interface AppRun {
  /** The seed of the run. Undefined for a scenario. */
  readonly seed: number | undefined;
  /** The hash of the run, which is the same for all runs of this seed, on every platform. */
  readonly hash: string;
  readonly eventCount: number;
  /** How much simulated time passed, in milliseconds. */
  readonly simulatedMs: number;
  /** How often each fault and each event occurred. */
  readonly coverage: ReadonlyMap<WholeCoverageKind, number>;
}

/** The result of all runs. */
export interface AppReport {
  readonly runCount: number;
  readonly eventCount: number;
  readonly simulatedMs: number;
  readonly coverage: ReadonlyMap<WholeCoverageKind, number>;
}

/**
 * The error for a run that went wrong. The message has the cause, the smallest scenario that was
 * found, and how to repeat the run.
 */
export class AppFailure extends Error {
  static {
    recognizeCopies(this, "AppFailure");
  }

  override readonly name = "AppFailure";
  /** The seed of the run that failed. Undefined if a scenario failed. */
  readonly seed: number | undefined;
  /**
   * The events of the smallest run that fails in the same way. Pass it to `simulateApp` to repeat the run.
   */
  readonly scenario: string;

  constructor(seed: number | undefined, scenario: string, cause: Error) {
    const repeat = seed === undefined ? "" : `\nrepeat it with { seeds: [${seed}] }, or in short:`;
    super(`${cause.message}${repeat}\n\n${scenario}`, { cause });
    this.seed = seed;
    this.scenario = scenario;
  }
}

/**
 * Runs a service in simulated worlds: whole replicas, as in production, with disks, networks and clocks that
 * fail in every way that is permitted. Each seed is a different world, which is the same on every platform.
 *
 * Throws `AppFailure` for the first run in which a client got an answer that the model does not give, a write
 * was lost or applied twice, a read missed an earlier write, replicas diverged, or the group did not recover
 * after its faults were over. Before that, it searches for the smallest run that fails in the same way.
 * Throws `ScenarioError` if a scenario cannot be parsed, and `invalid_options` for wrong options.
 *
 * State machines may be asynchronous, but must not wait for anything outside the simulation, since only
 * simulated time passes.
 */
export async function simulateApp<Query, Answer>(
  options: SimulateAppOptions<Query, Answer>,
): Promise<AppReport> {
  if (typeof options?.stateMachine !== "function") {
    refuse("stateMachine must be a function; for typed state, give its newStateMachine");
  }
  const { scenarios = [], seeds = 100, stateMachineFaults = false, onRun } = options;
  checkFlag("stateMachineFaults", stateMachineFaults);
  const list = listOf(seeds);
  const total = new Total();
  const report = async (run: AppRun): Promise<void> => {
    total.add(run);
    await onRun?.(run);
  };
  for (const text of scenarios) await report(await runScenario(text, options));
  for (const seed of list) {
    await report(await runSeed(seed, options));
    if (stateMachineFaults) await report(await runMachineFaults(seed, options));
  }
  return total;
}

/** The seeds to run. A count such as NaN is refused: no seed would run, and the test would pass. */
function listOf(seeds: number | readonly number[]): readonly number[] {
  if (typeof seeds === "object") return seeds;
  if (isSafe(seeds) && seeds >= 0) return Array.from({ length: seeds }, (_, n) => n + 1);
  const range = "a list of seeds, or an integer of at least 0";
  throw new RaftError("invalid_options", `seeds must be ${range}: got ${String(seeds)}`);
}

class Total implements AppReport {
  runCount = 0;
  eventCount = 0;
  simulatedMs = 0;
  readonly coverage: Map<WholeCoverageKind, number> = new Map();

  add(run: AppRun): void {
    this.runCount += 1;
    this.eventCount += run.eventCount;
    this.simulatedMs += run.simulatedMs;
    for (const [kind, count] of run.coverage) {
      this.coverage.set(kind, (this.coverage.get(kind) ?? 0) + count);
    }
  }
}

function setupOf<Query, Answer>(options: SimulateAppOptions<Query, Answer>): Setup<Query, Answer> {
  const { check } = options;
  return {
    app: options,
    check: ({ log, callers }) => check?.({ commands: log.clientCommands, calls: callers.records }),
  };
}

async function runScenario<Query, Answer>(
  text: string,
  options: SimulateAppOptions<Query, Answer>,
): Promise<AppRun> {
  const { writer } = options;
  const format = machinesFormat();
  if (serviceOfScenario(text) === format.service) {
    const { plan } = parseScriptedScenario(format, text);
    if (plan.onHosts) refuse("simulateApp runs no hosts: play this scenario with quorate sim");
    try {
      return { ...(await runOnReplicas(plan, { ...setupOf(options), writer })), seed: undefined };
    } catch (error) {
      throw new AppFailure(undefined, text, asError(error));
    }
  }
  const run = await replay(parseWholeScenario(text), { ...setupOf(options), writer });
  if (run.failure !== undefined) throw new AppFailure(undefined, text, run.failure);
  return { ...run, seed: undefined };
}

async function runSeed<Query, Answer>(
  seed: number,
  options: SimulateAppOptions<Query, Answer>,
): Promise<AppRun> {
  // The size of the service's state is unknown.
  const plan = { ...drawWholePlan(seed), diskBytes: 0 };
  const faultRates = drawFaultRates(plan);
  const { writer, shrinkRunsMax = 1000 } = options;
  const setup = setupOf(options);
  const run = await runWhole({ ...setup, plan, writer, trouble: { kind: "draw", faultRates } });
  const { failure, decisions } = run;
  if (failure === undefined) return { ...run, seed };
  const expect = nameWholeFailure(failure);
  const shrunk = await shrinkDecisions(plan, decisions, expect, setup, shrinkRunsMax);
  const scenario = shrunk ?? { comments: [], plan, expect, decisions };
  const again = await replay(scenario, setup);
  const cause = again.failure ?? failure;
  throw new AppFailure(seed, textOf(scenario, options, seed, cause), cause);
}

async function runMachineFaults<Query, Answer>(
  seed: number,
  options: SimulateAppOptions<Query, Answer>,
): Promise<AppRun> {
  const plan = drawMachinesPlan(seed, false, false);
  const { writer, shrinkRunsMax = 1000 } = options;
  const setup = setupOf(options);
  try {
    return { ...(await runOnReplicas(plan, { ...setup, writer })), seed };
  } catch (error) {
    const { text, failure } = await shrinkFailure(
      machinesFormat(),
      { seed, plan, failure: asError(error) },
      (smaller) => runOnReplicas(smaller, setup).then(() => undefined, asError),
      shrinkRunsMax,
    );
    throw new AppFailure(seed, text, failure);
  }
}

function textOf<Query, Answer>(
  scenario: WholeScenario,
  app: App<Query, Answer>,
  seed: number,
  cause: Error,
): string {
  const what = cause.message.split("\n")[0] ?? "";
  return printWholeScenario(
    { ...scenario, comments: [what, `Found with seed ${seed}.`] },
    labelsOf(app, scenario.plan.seed),
  );
}
