import type { Finding } from "@quorate/runtime";
import type { Disposes, PlatformSignal } from "@quorate/store";

/** What the work of a job is told. */
export interface JobRun {
  /** The time for which it was scheduled, as from `Date.now()`. The same in every attempt. */
  readonly slot: number;
  /** Counts from 1. */
  readonly attempt: number;
  /** Aborts before the group can take this run for lost, at its timeout, and when the store is closed. */
  readonly signal: PlatformSignal;
}

/** The work of a job. What it returns is recorded, if JSON holds that in at most 1024 characters. */
export type JobWork = (run: JobRun) => unknown;

/** Options of `schedule`; the same in all processes. Times are in milliseconds. */
export interface JobOptions {
  /** Such as `Europe/Berlin`. @default "UTC", whatever the zone of the machine */
  readonly timezone?: string | undefined;
  /**
   * Whether a day must match `either` the day of the month or the weekday, as in crontab, or `both`, as in
   * node-cron. That matters only if the expression restricts both.
   *
   * @default "either", with a warning
   */
  readonly days?: "either" | "both" | undefined;
  /** What becomes of a slot while an earlier one runs, or waits for a retry. @default "wait" */
  readonly overlap?: "wait" | "skip" | "allow" | undefined;
  /** How often a slot starts again after it has failed, or its process was lost. @default 0 */
  readonly retries?: number | undefined;
  /** @default 5000 */
  readonly retryDelayMs?: number | undefined;
  /** A slot that could not start for so long is missed. @default 60000 */
  readonly lateMsMax?: number | undefined;
  /** Whether the newest slot that is due starts however late it is. @default false */
  readonly catchUp?: boolean | undefined;
  /** After so long, a run's signal aborts, and it counts as failed. @default never */
  readonly timeoutMs?: number | undefined;
  /** After so long without a sign of life, the run of a process counts as lost. @default 10000 */
  readonly ttlMs?: number | undefined;
  /**
   * Hears of each failed or lost run and each miss, and once of other trouble, such as a group out of reach.
   *
   * @default the store's, which hears each kind of trouble once
   */
  readonly onError?: ((error: unknown, job: JobTrouble) => unknown) | undefined;
}

/** What an error is about. */
export interface JobTrouble {
  readonly name: string;
  readonly slot?: number | undefined;
}

/** This process's part in a job. */
export interface Job extends Disposes {
  readonly name: string;
  /** Leaves further slots to the others, and waits for the runs here: so the work must not await it. */
  stop(): Promise<void>;
}

/** One attempt at a slot. */
export interface JobAttempt {
  readonly slot: number;
  readonly attempt: number;
  /** The host name and the process id. */
  readonly process: string;
  /** By the clock of that process. */
  readonly startedAt: number;
  /** Of a `lost` attempt, nobody knows how far it got. */
  readonly outcome: "running" | "succeeded" | "failed" | "lost";
  readonly durationMs?: number | undefined;
  readonly result?: unknown;
  readonly error?: string | undefined;
  /** Present if `runJob` asked for it. Its slot is then the time of that call. */
  readonly isManual?: true | undefined;
}

/** What the group knows of a job. */
export interface JobStatus {
  readonly name: string;
  /** Both are empty if a foreign value has replaced the job's own: see `findings`. */
  readonly cron: string;
  readonly timezone: string;
  /** Undefined while it is paused, and if the expression has no more slots. */
  readonly nextSlot: number | undefined;
  readonly running: readonly JobAttempt[];
  /** The attempt that ended last. */
  readonly last: JobAttempt | undefined;
  /** Those that schedule the job now. */
  readonly processes: readonly string[];
  /**
   * Up to ten attempts that have ended, from `last` backwards. The others have no result, and less of an
   * error.
   */
  readonly recent: readonly JobAttempt[];
  /** When it was paused; undefined unless it is. */
  readonly pausedAt: number | undefined;
  /** The slots of the runs that `runJob` has asked for, and that have yet to start. */
  readonly requested: readonly number[];
  /** What is wrong with it, most serious first. The codes begin with `job_`, and the subject is its name. */
  readonly findings: readonly Finding[];
}
