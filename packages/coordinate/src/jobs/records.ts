import { RaftError, shown } from "@quorate/core";
import {
  type Bytes,
  type ByteString,
  byteStringOf,
  type KeyValue,
  type LeaseId,
  type Revision,
} from "@quorate/store";
import type { JobAttempt } from "./job.ts";

/** With this, the keys of all jobs begin. */
export const jobsPrefix = "_quorate/jobs/";

/** Later than every slot. JSON has no infinity. */
export const never: number = Number.MAX_SAFE_INTEGER;

/** When a job runs. */
export interface Schedule {
  readonly cron: string;
  readonly timezone: string;
}

/** An attempt, with the lease of its process. */
export interface Claim extends JobAttempt {
  readonly lease: LeaseId;
}

/** The times from one slot to another, including both. */
export type Span = readonly [from: number, to: number];

/** The value of the key of a job. It changes only by compare and set. */
export interface JobState extends Schedule {
  readonly nextSlot: number;
  /** No slot in these is claimed again. In order, and apart. */
  readonly spent: readonly Span[];
  /** The attempts that run, or have failed and wait for the next. */
  readonly open: readonly Claim[];
  readonly last?: Claim | undefined;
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
  /** Its name for `isGone`. */
  readonly self?: string | undefined;
  /** It only finishes its runs, and has no say. */
  readonly isLeaving?: boolean | undefined;
  /** Attempts whose end it could not record, since others were faster. Anybody may. */
  readonly ended?: readonly Claim[] | undefined;
}

/** A heartbeat as it was read. */
export interface SeenHeartbeat extends Heartbeat {
  readonly lease: LeaseId;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** When it was read, by the monotonic clock of the reader. */
  readonly seenAt: number;
}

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

  /** Why the rest cannot be trusted, if that is so. */
  get problem(): RaftError | undefined {
    const [key] = this.#malformed;
    if (key === undefined) return undefined;
    return new RaftError("malformed", `${shown(key)} was not written by a job: delete it`);
  }

  put({ key, value, createRevision, modRevision }: KeyValue, seenAt: number): void {
    this.delete(key);
    const lease = leaseIn(key);
    const found = parsed(value);
    if (lease === "" && isState(found)) [this.state, this.revision] = [found, modRevision];
    else if (lease !== "" && isHeartbeat(found)) {
      this.heartbeats.set(lease, { ...found, lease, createRevision, modRevision, seenAt });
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

/** JSON in ASCII, which is its own UTF-8. */
export function jsonOf(value: JobState | Heartbeat): ByteString {
  return JSON.stringify(value).replaceAll(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function leaseIn(key: ByteString): LeaseId {
  return key.slice(jobKeyOf(key).length);
}

function parsed(value: Bytes): unknown {
  try {
    return JSON.parse(byteStringOf(value));
  } catch {
    return undefined;
  }
}

function has(
  value: unknown,
  texts: string[],
  integers: string[],
): value is Record<string, unknown> {
  return (
    typeof value === "object" &&
    value !== null &&
    texts.every((name) => typeof Reflect.get(value, name) === "string") &&
    integers.every((name) => Number.isSafeInteger(Reflect.get(value, name)))
  );
}

function isHeartbeat(value: unknown): value is Heartbeat {
  if (!has(value, ["cron", "timezone", "process"], ["time"])) return false;
  const { asks = 0, callMs = 0, self = "", ended = [] } = value;
  return (
    has({ asks, callMs, self }, ["self"], ["asks", "callMs"]) &&
    Array.isArray(ended) &&
    ended.every(isClaim)
  );
}

function isClaim(value: unknown): boolean {
  return has(value, ["process", "lease", "outcome"], ["slot", "attempt", "startedAt"]);
}

function isState(value: unknown): value is JobState {
  if (!has(value, ["cron", "timezone"], ["nextSlot"])) return false;
  const { spent, open, last } = value;
  return (
    Array.isArray(spent) &&
    spent.every((span) => Array.isArray(span) && has(span, [], ["0", "1"])) &&
    Array.isArray(open) &&
    open.every(isClaim) &&
    (last === undefined || isClaim(last))
  );
}
