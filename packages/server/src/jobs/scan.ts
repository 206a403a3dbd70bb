import {
  Connection,
  type JobFindingCode,
  jobFindingCodes,
  jobFindingTexts,
  JobReader,
  jobsPrefix,
} from "@quorate/coordinate";
import { none, RaftError } from "@quorate/core";
import { GuestClock, storePlatform } from "@quorate/node";
import { type Finding, type ReplicaStatus, Scope } from "@quorate/runtime";
import { type Caller, mayRead, prefixRange, type RawStore, type StoreMember } from "@quorate/store";

/** How many jobs are named for each code. */
const namedCountMax = 3;
/** For how long the result of a scan is cached, in milliseconds: about 20 times as long as the scan took. */
const freshMs = 1000;
const freshMsMax = 30_000;
const restFactor = 20;
/** The status must come in any case, so after this many milliseconds the previous result is used. */
const waitMs = 1000;

/** A member's own store. */
export type ScannedStore = RawStore & Pick<StoreMember, "status" | "admin">;

/** How the jobs of a group are doing. */
export interface JobScan {
  readonly jobCount: number;
  /** How many jobs have each finding, and the first few of those findings. */
  readonly found: ReadonlyMap<JobFindingCode, { count: number; readonly first: Finding[] }>;
}

/** The latest scan of a store's jobs, and until when it is cached. */
interface Latest {
  until: number;
  result: JobScan | undefined;
  /** Settles when the result is there, or has been waited for long enough. */
  ready: Promise<unknown>;
}

const scans = new WeakMap<ScannedStore, Latest>();

/**
 * The jobs as this member has them; undefined if it cannot tell. Nothing is read unless somebody asks, and
 * all who ask share one read.
 */
export async function scanJobs(
  { state, leader }: ReplicaStatus,
  store: ScannedStore,
): Promise<JobScan | undefined> {
  // Without a leader, what it has may be old, and every job is late for a reason that is told elsewhere.
  if (leader === none || (state !== "running" && state !== "full")) return undefined;
  const latest = scans.get(store) ?? { until: 0, result: undefined, ready: Promise.resolve() };
  scans.set(store, latest);
  if (performance.now() >= latest.until) {
    const scope = new Scope(new GuestClock());
    latest.ready = scope.within(waitMs, renew(latest, store), { keepAlive: false });
  }
  await latest.ready;
  return latest.result;
}

async function renew(latest: Latest, store: ScannedStore): Promise<void> {
  const startMs = performance.now();
  latest.until = Infinity;
  try {
    latest.result = await read(store);
  } finally {
    const endMs = performance.now();
    latest.until = endMs + Math.min(Math.max(freshMs, restFactor * (endMs - startMs)), freshMsMax);
  }
}

/**
 * The findings about jobs, in bounded number. Jobs are only counted unless `caller` may read the keys of all.
 */
export async function jobFindingsFor(
  replica: { status(): ReplicaStatus },
  store: ScannedStore | undefined,
  caller: Caller,
): Promise<Finding[]> {
  if (store === undefined) return [];
  const scan = await scanJobs(replica.status(), store);
  const mayName = mayRead(store.admin.access, caller, prefixRange(jobsPrefix));
  return [...(scan?.found ?? [])].flatMap(([code, { count, first }]) => {
    const named = mayName ? first : [];
    const restCount = count - named.length;
    const { severity, have, remedy } = jobFindingTexts[code];
    const jobs = `${restCount}${mayName ? " more" : ""} ${restCount === 1 ? "job has" : "jobs have"}`;
    const rest = { code, severity, message: `${jobs} ${have}: see quorate jobs.`, remedy };
    // With `peers`, the same finding of several nodes is shown once.
    return [...named, ...(restCount > 0 ? [rest] : [])].map((one) => ({ ...one, peers: [] }));
  });
}

async function read(store: ScannedStore): Promise<JobScan | undefined> {
  const found = new Map(
    jobFindingCodes.map((code) => [code, { count: 0, first: [] as Finding[] }]),
  );
  let jobCount = 0;
  if (store.status().format.used < 2) return { jobCount, found };
  const reader = new JobReader(new Connection(store, storePlatform()));
  try {
    for await (const jobs of reader.all({ consistency: "local", timeoutMs: waitMs })) {
      jobCount += jobs.length;
      const findings = jobs.flatMap((job) => job.findings);
      for (const [code, known] of found) {
        const own = findings.filter((finding) => finding.code === code);
        known.count += own.length;
        known.first.push(...own.slice(0, namedCountMax - known.first.length));
      }
    }
  } catch (error) {
    if (error instanceof RaftError) return undefined;
    throw error;
  }
  return { jobCount, found };
}
