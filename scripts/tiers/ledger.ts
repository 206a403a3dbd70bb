import { summary } from "../stage.ts";
import type { Fingerprints } from "./fingerprints.ts";
import { type Passes, passesPath } from "./passes.ts";
import type { TierStage } from "./plan.ts";
import type { Result, Results } from "./results.ts";

/** Why a stage may be skipped. */
export const skipReason: string = `its inputs are those of its pass in ${passesPath}`;

/** Says which earlier runs of stages still hold for the present files, and records new runs. */
export class Ledger {
  readonly results: Results;
  readonly #passes: Passes;
  readonly #fingerprints: Fingerprints;

  constructor(results: Results, passes: Passes, fingerprints: Fingerprints) {
    this.results = results;
    this.#passes = passes;
    this.#fingerprints = fingerprints;
  }

  /** Whether `stage` has passed in this clone, with the inputs that it has now. */
  hasPassed(stage: TierStage): boolean {
    const result = this.results.get(stage.name);
    if (result?.fingerprint === undefined || result.failures.length > 0) return false;
    return result.fingerprint === this.#fingerprints.of(stage);
  }

  /** Whether the repository records a pass of `stage` that another run would only repeat. */
  maySkip(stage: TierStage): boolean {
    if (stage.isSkippable !== true) return false;
    const hasFailed = (this.results.get(stage.name)?.failures.length ?? 0) > 0;
    return !hasFailed && this.#passes.has(stage.name, this.#fingerprints.of(stage));
  }

  /** Records a run of `stage` that has just ended. */
  record(stage: TierStage, result: Omit<Result, "name" | "fingerprint">): void {
    const isDisturbed = this.#fingerprints.isDisturbed(stage);
    const fingerprint = isDisturbed ? undefined : this.#fingerprints.of(stage);
    this.results.set(stage.name, { ...result, fingerprint });
    if (stage.isSkippable !== true || fingerprint === undefined) return;
    if (result.failures.length === 0) this.#passes.set(stage.name, fingerprint);
    else if (this.#passes.has(stage.name, fingerprint)) this.#passes.set(stage.name, undefined);
  }

  /** The table of `stages`, with a row for each. */
  tableOf(stages: readonly TierStage[]): string {
    const head = `     ${"stage".padEnd(20)}    wall  processor`;
    return [head, ...stages.map((stage) => this.#rowOf(stage))].join("\n");
  }

  #rowOf(stage: TierStage): string {
    const name = stage.name.padEnd(20);
    const result = this.results.get(stage.name);
    const hasPassed = this.hasPassed(stage);
    if (!hasPassed && this.maySkip(stage)) return `skip ${name} ${skipReason}`;
    if (result === undefined) return `     ${name} has not run`;
    const wall = `${result.seconds} s`.padStart(7);
    const processor = `${result.processorSeconds ?? "?"} s`.padStart(9);
    const facts = `${name} ${wall}  ${processor}  ${result.commit}  ${summary(result)}`;
    if (result.failures.length > 0) return `FAIL ${facts}`;
    return hasPassed ? `ok   ${facts}` : `old  ${facts}, but its inputs have changed`;
  }
}
