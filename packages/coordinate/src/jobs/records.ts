import { RaftError, shown } from "@quorate/core";
import type { ByteString, KeyValue, LeaseId, Revision } from "@quorate/store";
import { integer, listOf, objectWith, oneOf, optional, text, tupleWith } from "@quorate/wire";
import { parsed } from "../locks/json.ts";
import type { JobAttempt } from "./job.ts";

/** The prefix of the keys of all jobs. */
export const jobsPrefix = "_quorate/jobs/";

/** A time after every slot. It stands in for infinity, which JSON cannot hold. */
export const never: number = Number.MAX_SAFE_INTEGER;

/** How many characters of a result, as JSON, or of an error are recorded. */
export const recordedLengthMax = 1024;

/** How many requests for manual runs may wait. */
export const requestCountMax = 16;

/** A cron expression and its time zone, which together determine the slots of a job. */
export interface Schedule {
  readonly cron: string;
  readonly timezone: string;
}

/** An attempt at a slot, with the lease of the process that has claimed it. */
export interface SlotClaim extends JobAttempt {
  readonly lease: LeaseId;
}

/** The times from one slot to another, including both. */
export type Span = readonly [from: number, to: number];

/** The compact form of an attempt that has ended. The attempt started `lateMs` after its slot. */
export type PastAttempt = readonly [
  slot: number,
  attempt: number,
  process: string,
  lateMs: number,
  outcome: JobAttempt["outcome"],
  rest?: Pick<JobAttempt, "durationMs" | "error" | "isManual">,
];

/**
 * The value of a job's main key, which changes only by compare-and-set. Version 0.2.0 does not know
 * the fields after `last`, but preserves them. They cannot have keys of their own, because that
 * version stops at any unknown key under the job's prefix.
 */
export interface JobState extends Schedule {
  readonly nextSlot: number;
  /** The spans in which no slot may be claimed again. They are sorted and do not overlap. */
  readonly spent: readonly Span[];
  /** The attempts that are running, or have failed and wait for a retry. */
  readonly open: readonly SlotClaim[];
  readonly last?: SlotClaim | undefined;
  /** The most recent attempts that have ended, the newest first. */
  readonly history?: readonly PastAttempt[] | undefined;
  /**
   * When the last success ended, if other attempts have followed it, which push it out of the history. An
   * older version preserves this field without updating it, so a success in the history counts first.
   */
  readonly succeededAt?: number | undefined;
  /** The first slot of the most recent series of missed slots. */
  readonly missedSlot?: number | undefined;
  /** The slots of the manual runs that wait. The write that claims one removes it from this list. */
  readonly requested?: readonly number[] | undefined;
  /** The ids of the latest requests for manual runs that had one, each with its slot, the newest first. */
  readonly runIds?: readonly (readonly [id: string, slot: number])[] | undefined;
  /** Set while the job is paused. It keeps the value that `spent` had before the pause. */
  readonly paused?: { readonly at: number; readonly spent: readonly Span[] } | undefined;
}

/**
 * What a process publishes about itself. The key is the job's key followed by the id of the
 * process's lease, and is deleted with that lease.
 */
export interface Heartbeat extends Schedule {
  readonly process: string;
  /** The time of the process's wall clock when it planned the write. */
  readonly time: number;
  /**
   * Asks every process whose heartbeat is no newer than this revision to write it again: see
   * `RollCall`. A process of version 0.2.0 lacks this field and the following ones, and never
   * answers.
   */
  readonly asks?: Revision | undefined;
  /** How long the process's calls take, so that others know how long to wait for its answers. */
  readonly callMs?: number | undefined;
  /**
   * The process's option `timeoutMs`, and whether its `overlap` is "skip". Findings and requests
   * for manual runs need them.
   */
  readonly timeoutMs?: number | undefined;
  readonly skips?: boolean | undefined;
  /** The identity of the process, for `Processes.isGone`. */
  readonly self?: string | undefined;
  /** Whether the process is draining: it finishes its runs, and has no vote. */
  readonly isLeaving?: boolean | undefined;
  /**
   * The attempts whose outcome the process could not record, because others changed the state
   * first. Any process may record them.
   */
  readonly ended?: readonly SlotClaim[] | undefined;
}

/** A heartbeat that was read from the store, with the metadata of its key. */
export interface SeenHeartbeat extends Heartbeat {
  readonly lease: LeaseId;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** When the heartbeat was read, by the reader's monotonic clock. */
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
  runIds: optional(listOf(tupleWith<readonly [string, number]>(text, integer))),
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

/** The decoded keys of one job: its state, and the heartbeats of its processes. */
export class JobRecords {
  state: JobState | undefined;
  /** The revision at which `state` was written, or 0 if there is no state. */
  revision: Revision = 0;
  readonly heartbeats: Map<LeaseId, SeenHeartbeat> = new Map();
  #malformed: readonly ByteString[] = [];

  get isEmpty(): boolean {
    return this.state === undefined && this.heartbeats.size + this.#malformed.length === 0;
  }

  /** Whether the job counts as existing. Heartbeats alone are not enough. */
  get isKnown(): boolean {
    return this.state !== undefined || this.#malformed.length > 0;
  }

  /** The first key whose value cannot be decoded, if there is one. */
  get foreignKey(): ByteString | undefined {
    return this.#malformed[0];
  }

  /** The error for `foreignKey`. While there is one, the other records cannot be trusted. */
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

/** Returns the `jobKey` that `key` begins with, or the empty string if there is none. */
export function jobKeyOf(key: ByteString): ByteString {
  return key.slice(0, key.indexOf("/", jobsPrefix.length) + 1);
}

/**
 * Returns the records of the job that `key` belongs to, and adds empty ones to `all` if it has
 * none.
 */
export function recordsIn(all: Map<ByteString, JobRecords>, key: ByteString): JobRecords {
  const job = jobKeyOf(key);
  return all.getOrInsertComputed(job, () => new JobRecords());
}

function leaseIn(key: ByteString): LeaseId {
  return key.slice(jobKeyOf(key).length);
}
