import type { LeaseId } from "@quorate/store";
import type { Hooks } from "../front/hooks.ts";
import type { SharedLease } from "../front/lease-pool.ts";
import type { StorePlatform } from "../front/platform.ts";
import { ending, idOf } from "./moves.ts";
import type { SlotClaim, JobState } from "./records.ts";
import type { Trouble } from "./reports.ts";
import { LocalRun } from "./run.ts";
import type { JobSettings } from "./settings.ts";
import type { SentClaim } from "./writes.ts";

/** How many claims are remembered. Most of them lose to those of other processes, and are never started. */
const unstartedCountMax = 3;

/** The runs of a job in this process, from their claim until their end is known to be recorded. */
export class LocalRuns {
  readonly #platform: StorePlatform;
  readonly #hooks: Hooks;
  readonly #job: JobSettings;
  readonly #runs = new Map<string, { readonly run: LocalRun; readonly release: () => void }>();
  readonly #claimed: LocalRun[] = [];
  #onClaimed: (() => void) | undefined;
  /** The latest claims that were sent, and none of whose attempts has been started. */
  #unstarted: readonly SentClaim[] = [];
  #isRetracted = false;

  constructor(
    { platform, hooks }: { readonly platform: StorePlatform; readonly hooks: Hooks },
    job: JobSettings,
    report: (trouble: Trouble) => void,
    onEnded: () => void,
  ) {
    this.#platform = platform;
    this.#hooks = hooks;
    this.#job = job;
    void this.#perform(report, onEnded);
  }

  get count(): number {
    return this.#runs.size;
  }

  /** Whether `retract` was called. */
  get isRetracted(): boolean {
    return this.#isRetracted;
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
      // The listeners of the run's signal get the context in which the signal is made.
      const run = this.#job.context(() => new LocalRun(this.#platform, lease, claim));
      this.#runs.set(idOf(claim), { run, release: shared.use(run) });
      this.#claimed.push(run);
      this.#onClaimed?.();
    }
  }

  /** Remembers a move for `retract`, if it claims an attempt under `lease`. */
  onMove(move: Pick<SentClaim, "before" | "after">, lease: LeaseId): void {
    const known = new Set(move.before.open.map(idOf));
    const ids = move.after.open
      .filter((one) => one.lease === lease)
      .map(idOf)
      .filter((id) => !known.has(id));
    if (ids.length > 0) {
      this.#unstarted = [{ ...move, ids }, ...this.#unstarted.slice(0, unstartedCountMax - 1)];
    }
  }

  /** Starts no run from now on, and returns the claims that may therefore be taken back, the latest first. */
  retract(): readonly SentClaim[] {
    this.#isRetracted = true;
    return this.#unstarted;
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
        if (this.#isRetracted) break;
        const id = idOf(run.claim);
        this.#unstarted = this.#unstarted.filter(({ ids }) => !ids.includes(id));
        void run.perform(this.#job, this.#hooks, report).then(onEnded);
      }
    }
  }
}
