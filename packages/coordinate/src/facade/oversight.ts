import type { CallOptions } from "@quorate/runtime";
import { callFields, checkFields, type Connection } from "@quorate/store";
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
 * What all processes do with jobs, locks, leaders, presence and leases, for any process to see and to steer.
 * A call that changes a job rejects with `key_not_found` if there is none of that name.
 */
export interface Oversight {
  /** All jobs of the group, with their recent runs, their next slot, and what is wrong with them. */
  jobs(options?: CallOptions): Promise<JobStatus[]>;

  /** One of them; undefined if there is none of that name. */
  job(name: string, options?: CallOptions): Promise<JobStatus | undefined>;

  /**
   * Asks for one more run, in one process, as soon as `overlap` allows; also during a pause. Resolves with
   * its slot, without waiting for it. Rejects with `precondition_failed` if no process schedules the job, and
   * with `busy` if `overlap` is "skip" and a run is under way.
   */
  runJob(name: string, options?: CallOptions): Promise<number>;

  /**
   * Lets no slot start, in any process, until `resumeJob`. A run that has begun goes on, with its retries.
   */
  pauseJob(name: string, options?: CallOptions): Promise<JobStatus>;

  /** Goes on with the next slot from now. Those in between are neither run nor reported. */
  resumeJob(name: string, options?: CallOptions): Promise<JobStatus>;

  /** Deletes all that is known of a job. Rejects with `precondition_failed` while a process schedules it. */
  forgetJob(name: string, options?: CallOptions): Promise<void>;

  /** The locks that are held: by whom, since when, and who waits. */
  locks(options?: StatusPageOptions): Promise<StatusPage<LockStatus>>;

  /** The same for the names of `lead`: the holder leads, and the waiters campaign. */
  leaders(options?: StatusPageOptions): Promise<StatusPage<LockStatus>>;

  /** The names of `join`, with those that have joined. */
  presence(options?: StatusPageOptions): Promise<StatusPage<PresenceStatus>>;

  /** The leases, with the time that they have left. */
  leases(options?: StatusPageOptions): Promise<StatusPage<LeaseStatus>>;
}

/** These calls, over `connection`. */
export function oversightOn(connection: Connection): Oversight {
  const controls = (name: string, options: CallOptions = {}): JobControls =>
    new JobControls(connection, name, options);
  return {
    async jobs(options = {}) {
      checkFields("the options of jobs", options, callFields);
      const all: JobStatus[] = [];
      for await (const some of new JobReader(connection).all(options)) all.push(...some);
      return all;
    },
    job: async (name, options) => controls(name, options).status(),
    runJob: async (name, options) => (await controls(name, options).run()).slot,
    pauseJob: async (name, options) => controls(name, options).pause(),
    resumeJob: async (name, options) => controls(name, options).resume(),
    forgetJob: async (name, options) => controls(name, options).forget(),
    locks: (options = {}) => listQueues(connection, "locks", options),
    leaders: (options = {}) => listQueues(connection, "leaders", options),
    presence: (options = {}) => listPresence(connection, options),
    leases: (options = {}) => listLeases(connection, options),
  };
}
