import { ignoreError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  type ByteString,
  type KeyValue,
  prefixRange,
  type Revision,
  type StoreReadOptions,
} from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import type { SlotAfter, StorePlatform } from "../front/platform.ts";
import { type Folder, grouped, type NamedKeys, pageOf } from "../locks/pages.ts";
import type { StatusPage, StatusPageOptions } from "../locks/status.ts";
import { checkCronLength } from "./expression.ts";
import { findingsOf } from "./findings.ts";
import { attemptOf, attemptOfPast, historyWith } from "./history.ts";
import type { JobStatus } from "./job.ts";
import {
  type SlotClaim,
  jobKey,
  JobRecords,
  jobsPrefix,
  type JobState,
  never,
  requestCountMax,
  type Schedule,
  type SeenHeartbeat,
} from "./records.ts";

/** The state that is shown for a job whose stored state cannot be decoded. */
const blank: JobState = { cron: "", timezone: "", nextSlot: never, spent: [], open: [] };

/**
 * Reads the statuses of jobs. An instance serves one call, since it remembers which processes are
 * alive.
 */
export class JobReader {
  readonly #connection: Connection;
  readonly #gone = new Map<string, boolean>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Yields, in batches and in the order of their keys, all jobs that were scheduled and not
   * forgotten.
   */
  async *all(options: StoreReadOptions): AsyncGenerator<JobStatus[], undefined> {
    let rest: readonly KeyValue[] = [];
    for await (const page of this.#connection.raw.scan(prefixRange(jobsPrefix), options)) {
      const jobs = [...grouped(jobsPrefix, [...rest, ...page.entries])];
      rest = page.more ? (jobs.pop()?.[1] ?? []) : [];
      yield jobs.flatMap(([prefix, entries]) => this.#statusAt({ prefix, entries }) ?? []);
    }
  }

  /** Reads one page of the list of jobs. */
  page(options: StatusPageOptions): Promise<StatusPage<JobStatus>> {
    const folder: Folder = {
      root: jobsPrefix,
      encode: encodeURIComponent,
      readLarge: (prefix, left) => this.#scan(prefix, left),
    };
    return pageOf(this.#connection, folder, options, (keys) => this.#statusAt(keys));
  }

  /** Reads the keys of one job, and returns them with the store's revision. */
  async read(
    name: string,
    options: CallOptions,
  ): Promise<{ records: JobRecords; revision: Revision }> {
    const { entries, revision } = await this.#scan(jobKey(name), options);
    return { records: recordsOf(entries), revision };
  }

  /** Returns the heartbeats of the processes that are not known to have ended. */
  livingIn({ heartbeats }: JobRecords): SeenHeartbeat[] {
    return [...heartbeats.values()].filter(({ self }) => {
      if (self === undefined) return true;
      const isGone =
        this.#gone.get(self) ?? this.#connection.platform.processes?.isGone(self) === true;
      this.#gone.set(self, isGone);
      return !isGone;
    });
  }

  /** Returns the status of a job for which `records.isKnown` is true. */
  statusOf(name: string, records: JobRecords): JobStatus {
    const { platform } = this.#connection;
    const { state = blank, foreignKey } = records;
    const living = this.livingIn(records);
    const lives = (claim: SlotClaim): boolean => living.some(({ lease }) => lease === claim.lease);
    const running = state.open.filter(({ outcome }) => outcome === "running");
    // A run whose process has ended is shown as lost, since there may be no process left to record
    // that.
    const left = running.findLast((claim) => !lives(claim));
    const lost: SlotClaim | undefined = left && { ...left, outcome: "lost" };
    const ended = lost ?? state.last;
    const last = ended && attemptOf(ended);
    const earlier = historyWith(state, lost).slice(1).map(attemptOfPast);
    const job = {
      name,
      cron: state.cron,
      timezone: state.timezone,
      nextSlot: state.nextSlot === never || state.paused ? undefined : state.nextSlot,
      running: running.filter(lives).map(attemptOf),
      last,
      processes: living.map((heartbeat) => heartbeat.process).toSorted(),
      recent: last === undefined ? [] : [last, ...earlier],
      pausedAt: state.paused?.at,
      requested: state.requested?.slice(0, requestCountMax) ?? [],
    };
    const findings = findingsOf(job, {
      time: platform.clock.wall(),
      foreignKey: foreignKey && platform.decodeText(foreignKey),
      openSlots: state.open.filter((claim) => claim !== left).map(({ slot }) => slot),
      missedSlot: state.missedSlot,
      timeoutMs: living.find(({ lease }) => running.some((one) => one.lease === lease))?.timeoutMs,
      slotAfter: slotsOf(platform, state),
    });
    return { ...job, findings };
  }

  #statusAt({ prefix, entries }: Omit<NamedKeys, "count">): JobStatus | undefined {
    const name = nameOf(prefix);
    const records = recordsOf(entries);
    return name !== undefined && records.isKnown ? this.statusOf(name, records) : undefined;
  }

  async #scan(
    prefix: ByteString,
    options: CallOptions,
  ): Promise<NamedKeys & { revision: Revision }> {
    const entries: KeyValue[] = [];
    let revision = 0;
    for await (const page of this.#connection.raw.scan(prefixRange(prefix), options)) {
      entries.push(...page.entries);
      revision = page.revision;
    }
    return { prefix, entries, count: entries.length, revision };
  }
}

/** Returns the slots of a stored schedule. A schedule that this process cannot parse has none. */
export function slotsOf({ jobs }: StorePlatform, { cron, timezone }: Schedule): SlotAfter {
  return (time) => {
    try {
      checkCronLength(cron);
      return jobs?.slotsOf(cron, timezone)(time);
    } catch (error) {
      ignoreError(error);
      return undefined;
    }
  };
}

function recordsOf(entries: readonly KeyValue[]): JobRecords {
  const records = new JobRecords();
  for (const entry of entries) records.put(entry, 0);
  return records;
}

/** Returns the name of the job whose key is `key`, or undefined if no name has that key. */
function nameOf(key: ByteString): string | undefined {
  try {
    const name = decodeURIComponent(key.slice(jobsPrefix.length, -1));
    return jobKey(name) === key ? name : undefined;
  } catch (error) {
    ignoreError(error);
    return undefined;
  }
}
