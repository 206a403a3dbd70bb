// Jobs, locks, leaders, presence and leases over HTTP. In JSON, a field that is undefined is left out.
import type { JobStatus, LeaseStatus, LockStatus, PresenceStatus } from "@quorate/coordinate";

/** The type of the items in each list of jobs, locks, leaders, presence and leases. */
export interface ListItems {
  readonly jobs: JobStatus;
  readonly locks: LockStatus;
  readonly leaders: LockStatus;
  readonly presence: PresenceStatus;
  readonly leases: LeaseStatus;
}

/**
 * Where to `GET` each list. The query may have `name` or `prefix`, `limit` (100, and at most 1000) and
 * `cursor`. With users, a list needs the right to read its keys, or those of the names that are asked for.
 */
export const listPaths: Readonly<Record<keyof ListItems, string>> = {
  jobs: "/v1/coordination/jobs",
  locks: "/v1/coordination/locks",
  leaders: "/v1/coordination/leaders",
  presence: "/v1/coordination/presence",
  leases: "/v1/coordination/leases",
};

const lists = ["jobs", "locks", "leaders", "presence", "leases"] as const;

/** A page of a list. */
export interface ListAnswer<List extends keyof ListItems> {
  /** The time of day of the node that answers. */
  readonly atMs: number;
  readonly items: readonly ListItems[List][];
  /** Whether the list is cut here. */
  readonly more: boolean;
  /** The path and query of the next page, if there is `more`. */
  readonly next?: string | undefined;
}

/** What can be done to a job. */
export const jobActions = ["run", "pause", "resume", "forget"] as const;

/** An action that can be taken on a job. */
export type JobAction = (typeof jobActions)[number];

/**
 * Where to `POST` the JSON `{ "name": … }`. Refusals: `key_not_found` (404) for an unknown job;
 * `precondition_failed` (412) to run one that no process schedules, or to forget one that some process does;
 * `busy` (429) if `overlap` is "skip" and it runs, or too many runs wait; `unsupported_version` (501) to run
 * one that only processes of 0.2.0 schedule.
 */
export function jobActionPath(action: JobAction): string {
  return `${listPaths.jobs}/${action}`;
}

/** The answer to an action. */
export interface JobAnswer {
  /** The job just after it; absent once it is forgotten. */
  readonly job?: JobStatus | undefined;
  /** After `run`: the slot of the run that was asked for. */
  readonly slot?: number | undefined;
}

/** An HTTP resource for coordination: one of the lists in `ListItems`, or an action on a job. */
export type CoordinationResource =
  | { readonly kind: "list"; readonly list: keyof ListItems }
  | { readonly kind: "job-action"; readonly action: JobAction };

/** The one at `path`, if any. */
export function coordinationIn(path: string): CoordinationResource | undefined {
  const list = lists.find((one) => listPaths[one] === path);
  if (list !== undefined) return { kind: "list", list };
  const action = jobActions.find((one) => jobActionPath(one) === path);
  return action && { kind: "job-action", action };
}
