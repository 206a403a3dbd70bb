import type { SharedLease } from "../front/lease-pool.ts";
import type { StorePlatform } from "../front/platform.ts";
import { ending, idOf } from "./moves.ts";
import type { SlotClaim, JobState } from "./records.ts";
import type { Trouble } from "./reports.ts";
import { LocalRun } from "./run.ts";
import type { JobSettings } from "./settings.ts";

/** The runs of a job in this process, from their claim until their end is known to be recorded. */
export class LocalRuns {
  readonly #platform: StorePlatform;
  readonly #job: JobSettings;
  readonly #runs = new Map<string, { readonly run: LocalRun; readonly release: () => void }>();
  readonly #claimed: LocalRun[] = [];
  #onClaimed: (() => void) | undefined;
  #startCount = 0;

  constructor(
    platform: StorePlatform,
    job: JobSettings,
    report: (trouble: Trouble) => void,
    onEnded: () => void,
  ) {
    this.#platform = platform;
    this.#job = job;
    void this.#perform(report, onEnded);
  }

  get count(): number {
    return this.#runs.size;
  }

  /** How many times the work has been called. */
  get startCount(): number {
    return this.#startCount;
  }

  get all(): readonly LocalRun[] {
    return [...this.#runs.values()].map(({ run }) => run);
  }

  /**
   * Starts the runs that `state` shows as claimed under the lease `shared`, unless they have been
   * started.
   */
  begin(state: JobState | undefined, shared: SharedLease | undefined): void {
    if (shared === undefined) return;
    const { lease } = shared;
    for (const claim of state?.open ?? []) {
      if (claim.outcome !== "running" || claim.lease !== lease.id) continue;
      if (this.#runs.has(idOf(claim))) continue;
      const run = new LocalRun(this.#platform, lease, claim);
      this.#runs.set(idOf(claim), { run, release: shared.use(run) });
      this.#claimed.push(run);
      this.#onClaimed?.();
    }
  }

  /** Forgets the ended runs that `state` no longer needs to record, and releases their leases. */
  forgetRecorded(state: JobState | undefined): void {
    for (const [id, { run, release }] of this.#runs) {
      const { ended } = run;
      if (ended !== undefined && (state && ending(this.#job, state, ended)) === undefined) {
        this.#runs.delete(id);
        release();
      }
    }
  }

  /** Returns the outcomes of the ended runs for which `fits` is true. */
  ended(fits: (run: LocalRun) => boolean = () => true): readonly SlotClaim[] {
    return this.all.filter(fits).flatMap(({ ended }) => ended ?? []);
  }

  /**
   * Calls the work of each claimed run. This loop starts inside `schedule`, so the work inherits
   * the asynchronous context of that call, and not that of whichever job woke the scheduler.
   */
  async #perform(report: (trouble: Trouble) => void, onEnded: () => void): Promise<never> {
    for (;;) {
      await new Promise<void>((resolve) => void (this.#onClaimed = resolve));
      for (const run of this.#claimed.splice(0)) {
        this.#startCount += 1;
        void run.perform(this.#job, report).then(onEnded);
      }
    }
  }
}
