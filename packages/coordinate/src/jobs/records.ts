import { RaftError, shown } from "@quorate/core";
import {
  type ByteString,
  byteStringOf,
  type KeyValue,
  type LeaseId,
  prefixRange,
  type RawStore,
  type Revision,
  type StoreReadOptions,
} from "@quorate/store";
import type { JobAttempt, JobStatus } from "./job.ts";

const jobsPrefix = "_quorate/jobs/";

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
}

/** All keys of a job, at one revision. */
export interface JobRecords {
  readonly state: JobState | undefined;
  /** That of `state`, or 0. */
  readonly revision: Revision;
  readonly heartbeats: ReadonlyMap<LeaseId, Heartbeat>;
}

/** The key of the state of a job, and the prefix of its other keys. */
export function jobKey(name: string): ByteString {
  return `${jobsPrefix}${encodeURIComponent(name)}/`;
}

/** JSON in ASCII, which is its own UTF-8. */
export function jsonOf(value: JobState | Heartbeat): ByteString {
  return JSON.stringify(value).replaceAll(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** What the keys of one job say. Throws `malformed`. */
export function recordsOf(entries: readonly KeyValue[]): JobRecords {
  const own = entries.find(({ key }) => key.endsWith("/"));
  const others = entries.filter((entry) => entry !== own);
  return {
    state: own && valueOf(own, isState),
    revision: own?.modRevision ?? 0,
    heartbeats: new Map(others.map((entry) => [entry.lease, valueOf(entry, isHeartbeat)])),
  };
}

/** All jobs that were ever scheduled, in the order of their keys. */
export async function listJobs(raw: RawStore, options: StoreReadOptions): Promise<JobStatus[]> {
  const byName = new Map<string, KeyValue[]>();
  for await (const page of raw.scan(prefixRange(jobsPrefix), options)) {
    for (const entry of page.entries) {
      const name = entry.key.split("/")[2] ?? "";
      byName.set(name, [...(byName.get(name) ?? []), entry]);
    }
  }
  return [...byName].flatMap(([name, entries]) => {
    const { state, heartbeats } = recordsOf(entries);
    if (state === undefined) return [];
    const running = state.open.filter(({ outcome }) => outcome === "running");
    // If no process is left, nobody has recorded this.
    const lost = running.findLast(({ lease }) => !heartbeats.has(lease));
    const last: Claim | undefined = lost ? { ...lost, outcome: "lost" } : state.last;
    return {
      name: decodeURIComponent(name),
      cron: state.cron,
      timezone: state.timezone,
      nextSlot: state.nextSlot === never ? undefined : state.nextSlot,
      running: running.filter(({ lease }) => heartbeats.has(lease)).map(attemptOf),
      last: last && attemptOf(last),
      processes: [...heartbeats.values()].map((heartbeat) => heartbeat.process).toSorted(),
    };
  });
}

function attemptOf({ lease: _lease, ...attempt }: Claim): JobAttempt {
  return attempt;
}

function valueOf<T>({ key, value }: KeyValue, fits: (value: unknown) => value is T): T {
  let cause: unknown;
  try {
    const found: unknown = JSON.parse(byteStringOf(value));
    if (fits(found)) return found;
  } catch (error) {
    cause = error;
  }
  throw new RaftError("malformed", `${shown(key)} was not written by a job: delete it`, { cause });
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
  return has(value, ["cron", "timezone", "process"], ["time"]);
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
