import type { Finding } from "@quorate/runtime";
import type { PlatformSignal } from "../front/platform.ts";

/** The argument that the work of a job receives for each attempt. */
export interface JobRun {
  /**
   * The time for which this run was scheduled, in milliseconds since 1970. All attempts at a slot
   * have the same value.
   */
  readonly slot: number;
  /** The number of this attempt at the slot, counted from 1. */
  readonly attempt: number;
  /**
   * Aborts before the group can consider this run lost. Also aborts when the run times out, and
   * when the store is closed.
   *
   * It has the same limits as the signal of a lock.
   */
  readonly signal: PlatformSignal;
}

/**
 * The function that a job runs. Its result is recorded if its JSON has at most 1024 characters.
 *
 * A longer result is left out, and so is one that JSON cannot hold. For data such as a `Map`,
 * Quorate also warns. The run still succeeds.
 */
export type JobWork = (run: JobRun) => unknown;

/**
 * Options of `schedule`. Give every process the same options for a job. Times are in milliseconds.
 */
export interface JobOptions {
  /**
   * The time zone of the cron expression, such as `Europe/Berlin`.
   *
   * @default "UTC", whatever the zone of the machine
   */
  readonly timezone?: string | undefined;
  /**
   * Whether a day must match `either` the day of the month or the weekday, as in crontab, or
   * `both`, as in node-cron. This option matters only if the expression restricts both.
   *
   * @default "either", with a warning
   */
  readonly days?: "either" | "both" | undefined;
  /**
   * What happens to a slot that becomes due while an earlier slot still runs or waits for a retry:
   * the new slot waits, is skipped, or is allowed to run concurrently.
   *
   * A slot that waits for longer than `lateMsMax` is missed. With "allow", further slots wait once
   * 64 are unfinished.
   *
   * @default "wait"
   */
  readonly overlap?: "wait" | "skip" | "allow" | undefined;
  /**
   * How many times a slot is started again after its work has failed or its process was lost.
   *
   * `lateMsMax` does not apply to retries.
   *
   * A process whose run has failed or was lost gives the others a head start of up to half a
   * second, until it has succeeded or ten later attempts have ended. So one broken process among
   * sound ones takes at most about one attempt in eleven. It still runs the job if no other process
   * does. Only a process that answers gets the head start, so one that has crashed delays nothing
   * beyond the time that an answer takes.
   *
   * @default 0
   */
  readonly retries?: number | undefined;
  /** How long to wait before each retry, in milliseconds. The delay does not grow. @default 5000 */
  readonly retryDelayMs?: number | undefined;
  /**
   * How late a slot may start, in milliseconds. A slot that could not start within this time is
   * missed. The minimum is 1000.
   *
   * @default 60000
   */
  readonly lateMsMax?: number | undefined;
  /**
   * Whether the newest slot that is due is started even if it is later than `lateMsMax`.
   *
   * @default false
   */
  readonly catchUp?: boolean | undefined;
  /**
   * How long a run may take, in milliseconds. After this time its signal aborts, and the run counts
   * as failed.
   *
   * @default no limit
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long a process may give no sign of life before its run counts as lost, in milliseconds.
   * The range is from 100 to one day.
   *
   * @default 10000
   */
  readonly ttlMs?: number | undefined;
  /**
   * Called for every run that fails or is lost, and whenever slots are missed. Slots that are
   * missed together cause one call. Other problems, such as a group that cannot be reached, are
   * reported once.
   *
   * @default the `onError` of the store, which receives each kind of problem once
   */
  readonly onError?: ((error: unknown, job: JobTrouble) => unknown) | undefined;
}

/** Identifies the job that an error is about and, if there is one, the slot. */
export interface JobTrouble {
  readonly name: string;
  readonly slot?: number | undefined;
}

/** This process's participation in a job, as `schedule` returns it. */
export interface Job extends AsyncDisposable {
  readonly name: string;
  /**
   * Stops scheduling the job in this process, and leaves further slots to the other processes.
   * Resolves once the runs in this process have ended, so the job's own work must not await it.
   *
   * If the group does not answer, waits up to ten seconds for a run that was about to start, and as
   * long again to record the last run. Closing the store also stops the job, but aborts the signals
   * of its runs, and waits for only one second.
   */
  stop(): Promise<void>;
}

/** One attempt to run a slot of a job. */
export interface JobAttempt {
  readonly slot: number;
  readonly attempt: number;
  /** The host name and process id of the process that made the attempt. */
  readonly process: string;
  /** When the attempt started, in milliseconds since 1970 by the clock of its process. */
  readonly startedAt: number;
  /** The state of the attempt. If it is `lost`, nobody knows how far the work got. */
  readonly outcome: "running" | "succeeded" | "failed" | "lost";
  readonly durationMs?: number | undefined;
  readonly result?: unknown;
  readonly error?: string | undefined;
  /** Present if `runJob` requested this run. `slot` is then the time of that request. */
  readonly isManual?: true | undefined;
}

/** What the group knows of a job. */
export interface JobStatus {
  readonly name: string;
  /**
   * The job's cron expression. Both `cron` and `timezone` are empty if something else has
   * overwritten the job's stored state, which `findings` then reports.
   */
  readonly cron: string;
  readonly timezone: string;
  /**
   * The time of the next slot. Undefined while the job is paused, and if its expression has no
   * further slots.
   */
  readonly nextSlot: number | undefined;
  readonly running: readonly JobAttempt[];
  /** The attempt that ended last. */
  readonly last: JobAttempt | undefined;
  /** The processes that currently schedule the job. */
  readonly processes: readonly string[];
  /**
   * Up to ten attempts that have ended, newest first, beginning with `last`. The older attempts
   * have no `result`, and their `error` is shortened to 160 characters.
   */
  readonly recent: readonly JobAttempt[];
  /** When the job was paused. Undefined if the job is not paused. */
  readonly pausedAt: number | undefined;
  /** The slots of the runs that `runJob` has requested and that have not started yet. */
  readonly requested: readonly number[];
  /**
   * What is wrong with the job, most serious first. The code of each finding begins with `job_`,
   * and its subject is the job's name.
   */
  readonly findings: readonly Finding[];
}
