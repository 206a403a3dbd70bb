// The service `registers` replicates four numbers. Most plans limit the log to a few entries, so that some
// node always needs a snapshot. In half of the runs, clocks stay within what leases allow, and lease reads
// and bounded staleness are checked too. One fault can hide the effect of another, so seeds that end in 9
// have only partitions.
//
// Besides the invariants, the checkers require that every call ends within its timeout and with a documented
// error, and that a closed replica leaves nothing behind. A replica may stop for an error of its disk only if
// that leaves its log in doubt. At the end, the clients' calls are compared with the log, and given to a
// linearizability checker that knows nothing of logs. Some plans damage what is stored:
//
// - After bit rot in a log or a snapshot, a repaired log must honour all that its node promised. The disk
//   must be in use again in the end, if running replicas have the entries that it lacks.
// - A wiped disk must be refused, even by a node that was cut off during the first election.
// - Groups that were founded separately under the same name must each keep their data.
// - A replica with an altered state must stop within four comparisons of digests and stay down, unless its
//   snapshot has spread that state to a majority. In other plans, no replica may find that states differ.
import { kvApp, checkKvHistory } from "./apps/kv-app.ts";
import type { WholeCoverageKind } from "./plan/coverage.ts";
import { nameWholeFailure } from "./checks/failure.ts";
import { withShareOfDefaults } from "./plan/defaults.ts";
import { drawPartitionPlan, drawPartitionRates, hasOnlyPartitions } from "./plan/partitions.ts";
import { drawFaultRates, drawWholePlan, type FaultRates, type WholePlan } from "./plan/plan.ts";
import { withUnequalTiming } from "./plan/timing.ts";
import { runWhole, type WholeRun } from "./run.ts";
import { labelsOf, parseWholeScenario, printWholeScenario } from "./decisions/scenario.ts";
import { explainFailure } from "./scripted/simulation.ts";
import { replay, shrinkDecisions, type Setup } from "./shrink.ts";
import { Draw } from "../engine/draw.ts";
import { storeApp } from "./store/app.ts";
import { workloadLabelOf } from "./store/clients/workloads.ts";
import { drawStoreFaultRates, drawStorePlan } from "./store/plan.ts";
import { StoreService } from "./store/service.ts";
import type { WholeObserver } from "./world/observer-feed.ts";

/** What whole replicas run: a few registers, or the store with its transactions, watches and leases. */
export type WholeService = "registers" | "store";

/** The options of a whole-level run. */
export interface SimulateWholeOptions {
  /** The service that the replicas run. @default "registers" */
  readonly service?: WholeService | undefined;
  /** Receives every line of the trace. */
  readonly writer?: ((line: string) => void) | undefined;
  /** Receives what can be seen of the run. The run is the same with and without an observer. */
  readonly observer?: WholeObserver | undefined;
}

/** Who follows a run. */
type Viewers = Pick<SimulateWholeOptions, "writer" | "observer">;

/** The result of one whole-level run. */
export interface WholeReport {
  readonly seed: number;
  /** The hash of the run, which is the same for all runs of this seed. */
  readonly hash: string;
  /** How many events happened. */
  readonly eventCount: number;
  /** How much simulated time passed, in ticks. */
  readonly tickCount: number;
  readonly coverage: ReadonlyMap<WholeCoverageKind, number>;
}

/** A few registers, which are also checked for linearizability. */
const registers = {
  app: kvApp,
  check: ({ callers }) => checkKvHistory(callers.records),
} satisfies Setup<{ readonly key: number }, number>;

/** Calls `use` with what the replicas of a plan run. */
function withSetup<T>(plan: WholePlan, use: <Query, Answer>(setup: Setup<Query, Answer>) => T): T {
  if (plan.store === 0) return use(registers);
  return use({ app: storeApp, service: (world) => new StoreService(world) });
}

/** The plan that `simulateWhole` runs for a seed. */
export function planOf(seed: number, service: WholeService = "registers"): WholePlan {
  const drawRegisters = hasOnlyPartitions(seed) ? drawPartitionPlan : drawWholePlan;
  const plan = withShareOfDefaults(
    service === "store"
      ? withUnequalTiming(drawStorePlan(seed), 1)
      : withUnequalTiming(drawRegisters(seed), 2),
  );
  return { ...plan, keepsOrder: seed % 13 === 10 ? 1 : 0 };
}

function faultRatesOf(plan: WholePlan): FaultRates {
  const rates = drawRatesOf(plan);
  return plan.keepsOrder === 1 ? withOrderKept(plan, rates) : rates;
}

/** No frame is late or repeated. Leaders are often replaced while their answers are held up. */
function withOrderKept(plan: WholePlan, rates: FaultRates): FaultRates {
  const inOrder = { ...rates, latePerMille: 0, duplicatePerMille: 0 };
  if (plan.store !== 0 || hasOnlyPartitions(plan.seed)) return inOrder;
  return {
    ...inOrder,
    faults: [...rates.faults, "pause-leader", "pause-leader", "clog", "clog"],
    operations: [...rates.operations, "transfer"],
  };
}

function drawRatesOf(plan: WholePlan): FaultRates {
  if (plan.store !== 0) return drawStoreFaultRates(plan);
  return hasOnlyPartitions(plan.seed) ? drawPartitionRates(plan) : drawFaultRates(plan);
}

/** The service of a seed in a campaign that runs both: each has half of the seeds. */
export function wholeServiceOf(seed: number): WholeService {
  return new Draw(seed, 32).pick(["registers", "store"] as const);
}

/**
 * Runs whole replicas of a service in the world that `seed` draws: first with faults, while all
 * checkers are watching, and then with a majority healed, until that has converged. Throws `SimFailure`.
 *
 * Everything happens within promise jobs: nothing else in the program runs until it is over. An unhandled
 * rejection in a replica is reported as usual, once the caller returns to its event loop.
 */
export async function simulateWhole(
  seed: number,
  { service, writer, observer }: SimulateWholeOptions = {},
): Promise<WholeReport> {
  const plan = planOf(seed, service);
  const run = await runWholeSeed(seed, { service, writer, observer });
  if (run.failure !== undefined) {
    throw await explainFailure(
      service ?? "registers",
      seed,
      run.failure,
      async (own) => (await record(plan, { writer: own })).failure,
    );
  }
  const { hash, eventCount, simulatedMs, coverage } = run;
  return { seed, hash, eventCount, tickCount: Math.floor(simulatedMs / plan.tickMs), coverage };
}

/** Runs `seed` once. Unlike `simulateWhole`, it returns a failure, and does not repeat it for a trace. */
export function runWholeSeed(seed: number, options: SimulateWholeOptions): Promise<WholeRun> {
  const { service, writer, observer } = options;
  return record(planOf(seed, service), { writer, observer });
}

/**
 * The smallest scenario in which `seed` still fails in the same way, as text; undefined if it does not fail.
 * `trialCountMax` limits the number of candidates that are run; the default is 2000.
 */
export async function shrinkWhole(
  seed: number,
  trialCountMax = 2000,
  service?: WholeService,
): Promise<string | undefined> {
  const plan = planOf(seed, service);
  const { failure, decisions } = await record(plan);
  if (failure === undefined) return undefined;
  const expect = nameWholeFailure(failure);
  const shrunk = await withSetup(plan, (setup) =>
    shrinkDecisions(plan, decisions, expect, setup, trialCountMax),
  );
  if (shrunk === undefined) return undefined;
  const again = await withSetup(plan, (setup) => replay(shrunk, setup));
  const what = (again.failure ?? failure).message.split("\n")[0] ?? "";
  const labelOf = withSetup(plan, ({ app }) => labelsOf(app, seed));
  return printWholeScenario(
    { ...shrunk, comments: [what, `Found with seed ${seed}.`] },
    (decision) => workloadLabelOf(seed, decision) ?? labelOf(decision),
  );
}

/**
 * Plays a scenario in the format of `shrinkWhole`. Returns the name of the failure at the end, or "holds";
 * the scenario says which of these it expects. Throws `ScenarioError`.
 */
export async function playWhole(
  text: string,
  { writer, observer }: Pick<SimulateWholeOptions, "writer" | "observer"> = {},
): Promise<{ readonly outcome: string; readonly expect: string; readonly failure?: Error }> {
  const scenario = parseWholeScenario(text);
  const { failure } = await withSetup(scenario.plan, (setup) =>
    replay(scenario, { ...setup, writer, observer }),
  );
  const { expect } = scenario;
  if (failure === undefined) return { outcome: "holds", expect };
  return { outcome: nameWholeFailure(failure), expect, failure };
}

function record(plan: WholePlan, viewers: Viewers = {}): Promise<WholeRun> {
  const faultRates = faultRatesOf(plan);
  return withSetup(plan, (setup) =>
    runWhole({ ...setup, ...viewers, plan, trouble: { kind: "draw", faultRates } }),
  );
}
