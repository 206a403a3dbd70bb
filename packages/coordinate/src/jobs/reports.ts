import { messageOf, RaftError, shown } from "@quorate/core";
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
/** How long calls go on failing before a silence is printed: members start some seconds apart. */
const silenceMs = 5000;

/** An `onError` of the job hears of each of these. */
const ofSlots: ReadonlySet<Kind> = new Set(["failed", "lost", "missed"]);
/** These are the same for all jobs of a store. */
const ofStores: ReadonlySet<Kind> = new Set(["clock", "refused"]);

/** These last although runs succeed. */
const ofProcesses: ReadonlySet<Kind> = new Set(["clock", "expression"]);

/** Of how many jobs one kind of trouble is printed in a minute. */
const printCountMax = 5;

/** How many different warnings a store gives about its jobs. */
const warningCountMax = 100;

type LastTimes = Map<Kind, number>;

/** Says what goes wrong with the jobs of a store: each thing once. */
export class Reports {
  readonly #platform: StorePlatform;
  readonly #ofJobs = new WeakMap<JobSettings, LastTimes>();
  readonly #ofStore: LastTimes = new Map();
  readonly #succeededAt = new WeakMap<JobSettings, number>();
  readonly #printed = new Map<Kind, { since: number; count: number }>();
  readonly #warned = new Set<string>();
  /** When the first call failed since the group last answered. */
  #silentSince: number | undefined;

  constructor(platform: StorePlatform) {
    this.#platform = platform;
  }

  /** A run of `job` has succeeded, in any process. */
  onSuccess(job: JobSettings): void {
    this.#succeededAt.set(job, this.#platform.clock.now());
  }

  /** Says what keeps no run from succeeding, so not to the `onError` of the job. Once for all jobs. */
  warn({ name }: JobSettings, warning: string): void {
    if (this.#warned.has(warning) || this.#warned.size >= warningCountMax) return;
    this.#warned.add(warning);
    this.#platform.warn?.(new RaftError("invalid_argument", `job ${shown(name)}: ${warning}`));
  }

  /** All times of `job` have passed, and it has run at none of them. */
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
   * Call this whenever a trouble shows. It is news if none of its kind has for ten minutes, or for one if it
   * was over meanwhile. Never throws.
   */
  tell(job: JobSettings, { kind, error, slot, isSilence = false }: Trouble): void {
    if (kind === "result") return this.#warnOfResult(job, error);
    const now = this.#platform.clock.now();
    if (isSilence && !job.hasOnError && now - (this.#silentSince ??= now) < silenceMs) return;
    const times = ofStores.has(kind) && !job.hasOnError ? this.#ofStore : this.#timesOf(job);
    const lastAt = times.get(kind) ?? -Infinity;
    const wasOver =
      kind === "refused" ||
      (!ofProcesses.has(kind) && (this.#succeededAt.get(job) ?? lastAt) > lastAt);
    const isNews = now - lastAt >= (wasOver ? 1 : 10) * minuteMs;
    times.set(kind, now);
    if (job.hasOnError) {
      if (isNews || ofSlots.has(kind)) job.report(error, slot);
      return;
    }
    if (!isNews) return;
    let printed = this.#printed.get(kind);
    if (printed === undefined || now - printed.since >= minuteMs) {
      this.#printed.set(kind, (printed = { since: now, count: 0 }));
    }
    printed.count += 1;
    if (printed.count <= printCountMax) job.report(error, slot);
    else if (printed.count === printCountMax + 1) {
      const message =
        `more than ${printCountMax} jobs have such trouble (${kind}), and the others are not shown: ` +
        "see store.jobs(), or give each an onError";
      job.report(new RaftError("busy", message, { cause: error }), slot);
    }
  }

  #warnOfResult(job: JobSettings, error: unknown): void {
    const times = this.#timesOf(job);
    if (!times.has("result")) this.warn(job, messageOf(error));
    times.set("result", this.#platform.clock.now());
  }

  #timesOf(job: JobSettings): LastTimes {
    const times = this.#ofJobs.get(job) ?? new Map();
    this.#ofJobs.set(job, times);
    return times;
  }
}

/** The trouble that a call to the group has failed. */
export function refusal(error: unknown): Trouble {
  const isSilence =
    error instanceof RaftError &&
    (error.code === "unavailable" || error.code === "deadline_exceeded");
  if (!isSilence) return { kind: "refused", error };
  const reason = error.reason.endsWith("?") ? error.reason : `${error.reason}.`;
  const message = `${reason} Jobs go on once a majority of the group runs and can be reached`;
  const { code, outcome } = error;
  const explained = new RaftError(code, message, { outcome, cause: error });
  return { kind: "refused", error: explained, isSilence };
}
