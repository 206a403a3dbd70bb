import type { CallOptions } from "@quorate/runtime";
import { callFields, checkFields } from "../front/checks.ts";
import type { Connection } from "../front/connection.ts";
import { JobControls } from "../jobs/controls.ts";
import type { JobStatus } from "../jobs/job.ts";
import { JobReader } from "../jobs/status.ts";
import { listLeases, listPresence, listQueues } from "../locks/lists.ts";
import type {
  LeaseStatus,
  LockStatus,
  PresenceStatus,
  StatusPage,
  StatusPageOptions,
} from "../locks/status.ts";

/**
 * The methods with which any process can inspect the jobs, locks, leaders, presence and leases of
 * the whole group, and control its jobs. A method that changes a job rejects with `key_not_found`
 * if there is no job of that name. `runJob`, `pauseJob` and `resumeJob` reject with
 * `precondition_failed` if the job's stored state is damaged.
 *
 * The keys of a job are under `_quorate/jobs/NAME/`, with the name URL-encoded. A user needs the
 * right to read them to inspect the job, and the right to write them to control it.
 */
export interface Oversight {
  /**
   * Lists all jobs of the group, each with its recent runs, its next slot, and what is wrong with
   * it.
   */
  jobs(options?: CallOptions): Promise<JobStatus[]>;

  /** Reads the status of the job `name`. Resolves with undefined if there is no such job. */
  job(name: string, options?: CallOptions): Promise<JobStatus | undefined>;

  /**
   * Requests one extra run of a job. The run starts in one process as soon as the job's `overlap`
   * allows, even if the job is paused. Resolves with the slot of the run, without waiting for the
   * run.
   *
   * Rejects with `precondition_failed` if no process schedules the job, and with `busy` if
   * `overlap` is "skip" and a run is unfinished, or if 16 requested runs are waiting already.
   *
   * The slot is the time of the request, but never a whole second, so it neither equals nor
   * replaces a scheduled slot. The run waits behind older slots, and is never missed. `retries` and
   * `timeoutMs` apply as usual.
   */
  runJob(name: string, options?: CallOptions): Promise<number>;

  /**
   * Pauses a job, so that no slot starts in any process until `resumeJob`. A run that has already
   * begun continues, and so do its retries.
   *
   * The pause lasts through restarts and changes of the expression. A job can be paused and resumed
   * while no process schedules it.
   */
  pauseJob(name: string, options?: CallOptions): Promise<JobStatus>;

  /**
   * Resumes a paused job with its next slot from now on. The slots that fell into the pause, or
   * were waiting when it began, are neither run nor reported as missed, even with `catchUp`.
   */
  resumeJob(name: string, options?: CallOptions): Promise<JobStatus>;

  /**
   * Deletes everything that the group has stored about a job. Rejects with `precondition_failed`
   * while a process still schedules the job.
   */
  forgetJob(name: string, options?: CallOptions): Promise<void>;

  /** Lists the locks that are held, each with who holds it, since when, and who waits for it. */
  locks(options?: StatusPageOptions): Promise<StatusPage<LockStatus>>;

  /**
   * Lists the names for which processes have called `lead`. In each item, the holder is the leader
   * and the waiters are the other candidates.
   */
  leaders(options?: StatusPageOptions): Promise<StatusPage<LockStatus>>;

  /**
   * Lists the names for which processes have called `join`, each with the processes that have
   * joined.
   */
  presence(options?: StatusPageOptions): Promise<StatusPage<PresenceStatus>>;

  /** Lists the leases, each with the time that it has left. */
  leases(options?: StatusPageOptions): Promise<StatusPage<LeaseStatus>>;
}

/** Returns the calls of `Oversight`, which are made over `connection`. */
export function oversightOn(connection: Connection): Oversight {
  const controls = (name: string, options: CallOptions = {}): JobControls =>
    new JobControls(connection, name, options);
  const jobs = async (options: CallOptions): Promise<JobStatus[]> => {
    checkFields("the options of jobs", options, callFields);
    const all: JobStatus[] = [];
    for await (const some of new JobReader(connection).all(options)) all.push(...some);
    return all;
  };
  const { hooks } = connection;
  return {
    jobs: (options = {}) => hooks.call("jobs", () => jobs(options)),
    job: (name, options) => hooks.call("job", async () => controls(name, options).status()),
    runJob: (name, options) =>
      hooks.call("runJob", async () => (await controls(name, options).run()).slot),
    pauseJob: (name, options) =>
      hooks.call("pauseJob", async () => controls(name, options).pause()),
    resumeJob: (name, options) =>
      hooks.call("resumeJob", async () => controls(name, options).resume()),
    forgetJob: (name, options) =>
      hooks.call("forgetJob", async () => controls(name, options).forget()),
    locks: (options = {}) => hooks.call("locks", () => listQueues(connection, "locks", options)),
    leaders: (options = {}) =>
      hooks.call("leaders", () => listQueues(connection, "leaders", options)),
    presence: (options = {}) => hooks.call("presence", () => listPresence(connection, options)),
    leases: (options = {}) => hooks.call("leases", () => listLeases(connection, options)),
  };
}
