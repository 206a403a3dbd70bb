import {
  type ByteString,
  type Connection,
  prefixRange,
  type StoreReadOptions,
} from "@quorate/store";
import type { JobAttempt, JobStatus } from "./job.ts";
import { type Claim, type JobRecords, jobsPrefix, never, recordsIn } from "./records.ts";

/** All jobs that were ever scheduled, in the order of their keys. Throws `malformed`. */
export async function listJobs(
  { raw, platform }: Connection,
  options: StoreReadOptions,
): Promise<JobStatus[]> {
  const all = new Map<ByteString, JobRecords>();
  for await (const page of raw.scan(prefixRange(jobsPrefix), options)) {
    for (const entry of page.entries) recordsIn(all, entry.key).put(entry, 0);
  }
  const gone = new Map<string, boolean>();
  const isGone = (self: string): boolean => {
    if (!gone.has(self)) gone.set(self, platform.processes?.isGone(self) === true);
    return gone.get(self) === true;
  };
  return [...all].flatMap(([key, { state, heartbeats, problem }]) => {
    if (problem !== undefined) throw problem;
    if (state === undefined) return [];
    const living = [...heartbeats.values()].filter(
      ({ self }) => self === undefined || !isGone(self),
    );
    const lives = (claim: Claim): boolean => living.some(({ lease }) => lease === claim.lease);
    const running = state.open.filter(({ outcome }) => outcome === "running");
    // If no process is left, nobody has recorded this.
    const lost = running.findLast((claim) => !lives(claim));
    const last: Claim | undefined = lost ? { ...lost, outcome: "lost" } : state.last;
    return {
      name: decodeURIComponent(key.slice(jobsPrefix.length, -1)),
      cron: state.cron,
      timezone: state.timezone,
      nextSlot: state.nextSlot === never ? undefined : state.nextSlot,
      running: running.filter(lives).map(attemptOf),
      last: last && attemptOf(last),
      processes: living.map((heartbeat) => heartbeat.process).toSorted(),
      recent: last ? [attemptOf(last)] : [],
      pausedAt: undefined,
      requested: [],
      findings: [],
    };
  });
}

function attemptOf({ lease: _lease, ...attempt }: Claim): JobAttempt {
  return attempt;
}
