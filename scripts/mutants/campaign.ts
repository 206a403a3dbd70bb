import { detectorOf, isDeliberate } from "./detector.ts";
import type { Mutant, SimulatedMutant, TestedMutant } from "./mutant.ts";
import { type Outcome, type Outcomes, outcomeOf } from "./outcome.ts";
import type { SeedFailure } from "./seeds-process.ts";
import type { Level, Simulator } from "./simulator.ts";
import type { TestRunner } from "./test-runner.ts";

/** How many seeds a search tries by default. */
export const defaultSeedCountMax = 200;

/** What a campaign works with. */
export interface CampaignDeps {
  readonly simulator: Pick<Simulator, "firstFailure">;
  readonly tests: Pick<TestRunner, "run">;
  readonly catalogue: readonly Mutant[];
  /** The outcomes so far, which say what to try first. */
  readonly outcomes: Outcomes;
}

/** How thorough a campaign is. */
export interface CampaignOptions {
  /** After how many seeds a search gives up. */
  readonly seedCountMax: number;
  /** Whether the recorded tests and the exhaustive searches are known to pass on the unmodified code. */
  readonly afterTest: boolean;
}

/** What a run changes in the outcome of a mutant. */
type Update = Pick<Outcome, "status" | "detail"> & Partial<Outcome>;

/**
 * Decides whether mutants are caught. It tries the recorded seed or test first, and searches only if that
 * passes. A failure counts once the unmodified code has passed the same seed or test, in a *control run*.
 */
export class Campaign {
  readonly #deps: CampaignDeps;
  readonly #options: CampaignOptions;
  /** The control runs, which mutants with the same seed or test share. A failed one is rejected. */
  readonly #controls = new Map<string, Promise<void>>();

  constructor(deps: CampaignDeps, options: CampaignOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  /** Runs one mutant. Never rejects. */
  async run(mutant: Mutant): Promise<Outcome> {
    const last = outcomeOf(mutant, this.#deps.outcomes);
    try {
      const update = mutant.level === "unit" ? this.#test(mutant, last) : this.#simulate(mutant);
      return { ...last, ...(await update) };
    } catch (error) {
      const detail = error instanceof Error ? error.message : String(error);
      return { ...last, status: "broken", detail };
    }
  }

  async #test({ patches, tests: files }: TestedMutant, { witness }: Outcome): Promise<Update> {
    const { tests } = this.#deps;
    const recorded = witness === "" ? undefined : await tests.run(patches, files, witness);
    const failed = recorded?.failed ?? (await tests.run(patches, files)).failed;
    if (failed === undefined) return { status: "survived", detail: "no test fails" };
    if (failed !== witness || !this.#options.afterTest) {
      await this.#control(`${files.join()} ${failed}`, async () => {
        const control = await tests.run([], files, failed);
        if (control.failed === undefined && control.passedCount > 0) return;
        throw new Error(`the unmodified code does not pass the test “${failed}”`);
      });
    }
    return { status: "caught", witness: failed, detail: "test" };
  }

  async #simulate(mutant: SimulatedMutant): Promise<Update> {
    const update = await this.#search(mutant);
    if (update.status !== "caught" || mutant.explored === false) return update;
    // The number of the search takes the place of a seed.
    const failure = await this.#firstCatch(mutant, "explored", [mutant.explored]);
    return failure === undefined
      ? { ...update, status: "survived", detail: "the exhaustive search finds nothing" }
      : { ...update, detail: `${update.detail}; search: ${detectorOf(failure)}` };
  }

  /** Tries the mutant's own seed, then the seeds that catch the most others, and then those from 1 on. */
  async #search(mutant: SimulatedMutant): Promise<Update> {
    const { catalogue, outcomes } = this.#deps;
    const { seedCountMax } = this.#options;
    const seedOf = (each: Mutant): number => Number(outcomeOf(each, outcomes).witness);
    const others = byFrequency(catalogue.filter(({ level }) => level === mutant.level).map(seedOf));
    const all = new Set([seedOf(mutant), ...others, ...firstSeeds(seedCountMax, mutant.level)]);
    const seeds = [...all].filter((seed) => seed > 0).slice(0, seedCountMax);
    const failure = await this.#firstCatch(mutant, mutant.level, seeds);
    return failure === undefined
      ? { status: "survived", detail: `none of ${seeds.length} seeds fails` }
      : { status: "caught", witness: String(failure.seed), detail: detectorOf(failure) };
  }

  /** The first of `seeds` that fails with the mutant. Rejects if that failure proves nothing. */
  async #firstCatch(
    { patches }: Mutant,
    level: Level,
    seeds: readonly number[],
  ): Promise<SeedFailure | undefined> {
    const { simulator } = this.#deps;
    const failure = await simulator.firstFailure(patches, level, seeds);
    if (failure === undefined) return undefined;
    const { seed, name, message } = failure;
    if (!isDeliberate(failure)) throw new Error(`seed ${seed} ends in ${name}: ${message}`);
    // Without a bug to find, an exhaustive search visits all its states, as its own test has done already.
    if (level === "explored" && this.#options.afterTest) return failure;
    await this.#control(`${level} ${seed}`, async () => {
      const control = await simulator.firstFailure([], level, [seed]);
      if (control === undefined) return;
      throw new Error(
        `the unmodified code fails seed ${seed} of level ${level}: ${control.message}`,
      );
    });
    return failure;
  }

  #control(key: string, run: () => Promise<void>): Promise<void> {
    const control = this.#controls.get(key) ?? run();
    this.#controls.set(key, control);
    return control;
  }
}

/**
 * The first `count` seeds of a level. Only every fifth seed of the store has users, and only the multiples
 * of three from 100 on aim at the voters beside a witness.
 */
function firstSeeds(count: number, level: Level): readonly number[] {
  const stride = level === "users" ? 5 : level === "voters" ? 3 : 1;
  const first = level === "voters" ? 102 : 1;
  return Array.from({ length: count }, (_, offset) => first + offset * stride);
}

/** Each of `seeds` once, with the most frequent first. */
function byFrequency(seeds: readonly number[]): readonly number[] {
  const counts = new Map<number, number>();
  for (const seed of seeds) counts.set(seed, (counts.get(seed) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1]).map(([seed]) => seed);
}
