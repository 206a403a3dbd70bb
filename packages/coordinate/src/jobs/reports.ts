import { inSection, messageOf, punctuated, RaftError, shown } from "@quorate/core";
import { type AlertOptions, Alerts } from "@quorate/runtime";
import type { StorePlatform } from "../front/platform.ts";
import type { JobSettings } from "./settings.ts";

type Kind =
  | "failed"
  | "lost"
  | "missed"
  | "skipped"
  | "lease"
  | "expression"
  | "malformed"
  | "clock"
  | "refused"
  | "result";

/** Something that has gone wrong with a job. */
export interface Trouble {
  readonly kind: Kind;
  readonly error: unknown;
  readonly slot?: number | undefined;
  /** Whether the group has given no answer. */
  readonly isSilence?: boolean;
}

const minuteMs = 60_000;
/**
 * How long the group may be silent before that is printed. Its members often start some seconds
 * apart.
 */
const silenceMs = 5000;

/** The kinds that concern one slot. The `onError` of a job receives every occurrence of them. */
const ofSlots: ReadonlySet<Kind> = new Set(["failed", "lost", "missed"]);
/** The kinds that affect all jobs of a store alike, and are printed for only one of them. */
const ofStores: ReadonlySet<Kind> = new Set(["clock", "refused"]);

/** The kinds that a successful run does not end. */
const ofProcesses: ReadonlySet<Kind> = new Set(["clock", "expression"]);

/** For how many jobs the same kind of trouble is printed in a minute. */
const printCountMax = 5;

/** One more warning than `printCountMax` says that the others are left out. */
const printAlerts: AlertOptions = { windowMs: minuteMs, warningCountMax: printCountMax + 1 };

/** A store gives each piece of advice about its jobs once, and no more than 100 in all. */
const adviceAlerts: AlertOptions = { keyCountMax: 100, whenFull: "ignore-new" };

/** Warns of what goes wrong with the jobs of a store, without repeating itself. */
export class Reports {
  readonly #platform: StorePlatform;
  readonly #ofJobs = new WeakMap<JobSettings, Alerts<Kind>>();
  readonly #ofStore: Alerts<Kind>;
  readonly #succeededAt = new WeakMap<JobSettings, number>();
  readonly #printed: Alerts<Kind>;
  readonly #advice = new Alerts(adviceAlerts);
  /** When the first call failed since the group last answered. */
  #silentSince: number | undefined;

  constructor(platform: StorePlatform) {
    this.#platform = platform;
    this.#ofStore = new Alerts({}, platform.clock);
    this.#printed = new Alerts(printAlerts, platform.clock);
  }

  /** Call this when a run of `job` has succeeded, in any process. */
  onSuccess(job: JobSettings): void {
    this.#succeededAt.set(job, this.#platform.clock.now());
  }

  /**
   * Gives advice, once for all jobs. It goes to the store's `onError` and not the job's, since no run has
   * failed.
   */
  warn({ name }: JobSettings, warning: string): void {
    if (!this.#advice.note(warning)) return;
    this.#platform.warn?.(
      inSection(
        "a-job-did-not-run",
        new RaftError("invalid_argument", `job ${shown(name)}: ${warning}`),
      ),
    );
  }

  /** Warns that all slots of `job` have passed, and that it has run at none of them. */
  onNoSlot(job: JobSettings): void {
    const message =
      `it will never run, since all times of ${shown(job.cron)} in ${job.timezone} have passed: ` +
      "correct the date or the time zone, or run it now with runJob";
    if (job.hasOnError) job.report(new RaftError("invalid_argument", message));
    else this.warn(job, message);
  }

  onAnswer(): void {
    this.#silentSince = undefined;
  }

  /**
   * Call this whenever a trouble shows. It is reported if none of its kind has shown for ten minutes, or for
   * one minute if it was over in between. Never throws.
   */
  report(job: JobSettings, { kind, error, slot, isSilence = false }: Trouble): void {
    if (kind === "result") return this.#warnOfResult(job, error);
    const now = this.#platform.clock.now();
    if (isSilence && !job.hasOnError && now - (this.#silentSince ??= now) < silenceMs) return;
    const alerts = ofStores.has(kind) && !job.hasOnError ? this.#ofStore : this.#alertsOf(job);
    const lastAt = alerts.latest(kind)?.notedAt ?? -Infinity;
    const wasOver =
      kind === "refused" ||
      (!ofProcesses.has(kind) && (this.#succeededAt.get(job) ?? lastAt) > lastAt);
    const isNews = alerts.note(kind, { clearsAfterMs: (wasOver ? 1 : 10) * minuteMs });
    if (job.hasOnError) {
      if (isNews || ofSlots.has(kind)) job.report(error, slot);
      return;
    }
    if (!isNews || !this.#printed.note(kind)) return;
    const isOneTooMany = this.#printed.latest(kind)?.warningCount === printCountMax + 1;
    if (!isOneTooMany) job.report(error, slot);
    else {
      const message =
        `more than ${printCountMax} jobs have such trouble (${kind}), and the others are not shown: ` +
        "see store.jobs(), or give each an onError";
      job.report(new RaftError("busy", message, { cause: error }), slot);
    }
  }

  #warnOfResult(job: JobSettings, error: unknown): void {
    if (this.#alertsOf(job).note("result")) this.warn(job, messageOf(error));
  }

  #alertsOf(job: JobSettings): Alerts<Kind> {
    return this.#ofJobs.getOrInsertComputed(job, () => new Alerts<Kind>({}, this.#platform.clock));
  }
}

/**
 * Returns the trouble for a failed call to the group, and adds a remedy if the group did not
 * answer.
 */
export function refusal(error: unknown): Trouble {
  const isSilence =
    error instanceof RaftError &&
    (error.code === "unavailable" || error.code === "deadline_exceeded");
  if (!isSilence) return { kind: "refused", error };
  const reason = punctuated(error.reason);
  const message = `${reason} Jobs resume once a majority of the group runs and can be reached`;
  const { code, outcome } = error;
  const explained = new RaftError(code, message, { outcome, cause: error });
  return { kind: "refused", error: explained, isSilence };
}
