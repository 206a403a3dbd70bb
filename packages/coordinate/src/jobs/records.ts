import { RaftError, shown } from "@quorate/core";
import type { ByteString, KeyValue, LeaseId, Revision } from "@quorate/store";
import { integer, listOf, objectWith, oneOf, optional, text, tupleWith } from "@quorate/wire";
import { parsed } from "../locks/json.ts";
import type { JobAttempt } from "./job.ts";

/** With this, the keys of all jobs begin. */
export const jobsPrefix = "_quorate/jobs/";

/** Later than every slot. JSON has no infinity. */
export const never: number = Number.MAX_SAFE_INTEGER;

/** How many characters of a result, as JSON, or of an error are recorded. */
export const recordedLengthMax = 1024;

/** How many runs may have been asked for, and wait. */
export const requestCountMax = 16;

/** When a job runs. */
export interface Schedule {
  readonly cron: string;
  readonly timezone: string;
}

/** An attempt, with the lease of its process. */
export interface SlotClaim extends JobAttempt {
  readonly lease: LeaseId;
}

/** The times from one slot to another, including both. */
export type Span = readonly [from: number, to: number];

/** An attempt that has ended, in few bytes. It started `lateMs` after its slot. */
export type PastAttempt = readonly [
  slot: number,
  attempt: number,
  process: string,
  lateMs: number,
  outcome: JobAttempt["outcome"],
  rest?: Pick<JobAttempt, "durationMs" | "error" | "isManual">,
];

/**
 * The value of the key of a job. It changes only by compare and set. A process of 0.2.0 knows nothing after
 * `last`, but keeps it; any other key below the job's would stop such a process.
 */
export interface JobState extends Schedule {
  readonly nextSlot: number;
  /** No slot in these is claimed again. In order, and apart. */
  readonly spent: readonly Span[];
  /** The attempts that run, or have failed and wait for the next. */
  readonly open: readonly SlotClaim[];
  readonly last?: SlotClaim | undefined;
  /** The newest first. */
  readonly history?: readonly PastAttempt[] | undefined;
  /** The first of the slots that were missed last. */
  readonly missedSlot?: number | undefined;
  /** The slots of runs that were asked for. Whoever claims one removes it here. */
  readonly requested?: readonly number[] | undefined;
  /** Present during a pause, with what was spent before it. */
  readonly paused?: { readonly at: number; readonly spent: readonly Span[] } | undefined;
}

/** What a process says under the key of the job followed by its lease, for as long as that lasts. */
export interface Heartbeat extends Schedule {
  readonly process: string;
  /** A time that its clock has shown. */
  readonly time: number;
  /**
   * Asks all whose heartbeat is no newer than this revision to write it again. A process of 0.2.0 lacks this
   * and what follows, and does not answer.
   */
  readonly asks?: Revision | undefined;
  /** How long its calls take, and so its answers. */
  readonly callMs?: number | undefined;
  /** Its option, and whether its `overlap` is "skip": for those who look at the job, or ask for a run. */
  readonly timeoutMs?: number | undefined;
  readonly skips?: boolean | undefined;
  /** Its name for `isGone`. */
  readonly self?: string | undefined;
  /** It only finishes its runs, and has no say. */
  readonly isLeaving?: boolean | undefined;
  /** Attempts whose end it could not record, since others were faster. Anybody may. */
  readonly ended?: readonly SlotClaim[] | undefined;
}

/** A heartbeat as it was read. */
export interface SeenHeartbeat extends Heartbeat {
  readonly lease: LeaseId;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** When it was read, by the monotonic clock of the reader. */
  readonly seenAt: number;
}

// These shapes keep unknown fields, since a process writes back what a later version has stored.
const outcome = oneOf("running", "succeeded", "failed", "lost");
const spans = listOf(tupleWith<Span>(integer, integer));

const claimShape = objectWith<SlotClaim>({
  slot: integer,
  attempt: integer,
  process: text,
  startedAt: integer,
  outcome,
  lease: text,
});

const stateShape = objectWith<JobState>({
  cron: text,
  timezone: text,
  nextSlot: integer,
  spent: spans,
  open: listOf(claimShape),
  last: optional(claimShape),
  history: optional(listOf(tupleWith<PastAttempt>(integer, integer, text, integer, outcome))),
  missedSlot: optional(integer),
  requested: optional(listOf(integer)),
  paused: optional(objectWith({ at: integer, spent: spans })),
});

const heartbeatShape = objectWith<Heartbeat>({
  cron: text,
  timezone: text,
  process: text,
  time: integer,
  asks: optional(integer),
  callMs: optional(integer),
  timeoutMs: optional(integer),
  self: optional(text),
  ended: optional(listOf(claimShape)),
});

/** What the keys of one job say. */
export class JobRecords {
  state: JobState | undefined;
  /** That of `state`, or 0. */
  revision: Revision = 0;
  readonly heartbeats: Map<LeaseId, SeenHeartbeat> = new Map();
  #malformed: readonly ByteString[] = [];

  get isEmpty(): boolean {
    return this.state === undefined && this.heartbeats.size + this.#malformed.length === 0;
  }

  /** Whether there is a job to speak of. */
  get isKnown(): boolean {
    return this.state !== undefined || this.#malformed.length > 0;
  }

  /** A key that no job has written. */
  get foreignKey(): ByteString | undefined {
    return this.#malformed[0];
  }

  /** Why the rest cannot be trusted, if that is so. */
  get problem(): RaftError | undefined {
    const key = this.foreignKey;
    if (key === undefined) return undefined;
    return new RaftError("malformed", `${shown(key)} was not written by a job: delete it`);
  }

  put({ key, value, createRevision, modRevision }: KeyValue, seenAt: number): void {
    this.delete(key);
    const lease = leaseIn(key);
    const state = lease === "" ? parsed(value, stateShape) : undefined;
    const heartbeat = lease === "" ? undefined : parsed(value, heartbeatShape);
    if (state !== undefined) [this.state, this.revision] = [state, modRevision];
    else if (heartbeat !== undefined) {
      this.heartbeats.set(lease, { ...heartbeat, lease, createRevision, modRevision, seenAt });
    } else this.#malformed = [...this.#malformed, key];
  }

  delete(key: ByteString): void {
    const lease = leaseIn(key);
    if (lease === "") [this.state, this.revision] = [undefined, 0];
    else this.heartbeats.delete(lease);
    if (this.#malformed.length > 0) this.#malformed = this.#malformed.filter((one) => one !== key);
  }
}

/** The key of the state of a job, and the prefix of its other keys. */
export function jobKey(name: string): ByteString {
  return `${jobsPrefix}${encodeURIComponent(name)}/`;
}

/** The `jobKey` with which `key` begins; empty if there is none. */
export function jobKeyOf(key: ByteString): ByteString {
  return key.slice(0, key.indexOf("/", jobsPrefix.length) + 1);
}

/** The records of the job that `key` belongs to. They are added if `all` lacks them. */
export function recordsIn(all: Map<ByteString, JobRecords>, key: ByteString): JobRecords {
  const job = jobKeyOf(key);
  const records = all.get(job) ?? new JobRecords();
  all.set(job, records);
  return records;
}

function leaseIn(key: ByteString): LeaseId {
  return key.slice(jobKeyOf(key).length);
}
