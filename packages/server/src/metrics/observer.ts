import type { ReplicaObserver } from "@quorate/runtime";
import { Counter, Histogram, type Registry } from "prom-client";
import { DeferredValues, type RecordValue } from "./deferred.ts";

/** From a tenth of a millisecond to ten seconds. */
export const secondsBuckets: number[] = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10,
];
const countBuckets = [1, 4, 16, 64, 256, 1024, 4096, 16_384];

/** An observer that reports to `registry` what passes through a replica. */
export function observerOf(registry: Registry): ReplicaObserver {
  const deferred = new DeferredValues();
  const shared = { registers: [registry], collect: deferred.collect };
  const histogram = (name: string, help: string, buckets: number[]): RecordValue => {
    const metric = new Histogram({ name, help, buckets, ...shared });
    return deferred.defer((value) => metric.observe(value));
  };
  const counter = (name: string, help: string): RecordValue => {
    const metric = new Counter({ name, help, ...shared });
    return deferred.defer((value) => metric.inc(value));
  };
  const disk = histogram(
    "quorate_disk_sync_seconds",
    "Duration of a write to the log and its data sync.",
    secondsBuckets,
  );
  const batch = histogram(
    "quorate_disk_batch_entries",
    "Entries per write to the log.",
    countBuckets,
  );
  const written = counter(
    "quorate_log_written_bytes_total",
    "Bytes of entries written to the log.",
  );
  const apply = histogram(
    "quorate_apply_seconds",
    "Time the state machine took to apply one batch of commands.",
    secondsBuckets,
  );
  const applied = counter("quorate_applied_commands_total", "Commands applied.");
  const commit = histogram(
    "quorate_commit_seconds",
    "Time from the write of a batch until it was committed and handed to the state machine. " +
      "Only on the leader is this the round trip to a majority, since followers learn of a commit later.",
    secondsBuckets,
  );
  const stages = new Histogram({
    name: "quorate_proposal_stage_seconds",
    help: "Latency of commands proposed on this leader, by stage; one command is followed at a time.",
    labelNames: ["stage"],
    buckets: secondsBuckets,
    ...shared,
  });
  const stage = (name: string): RecordValue =>
    deferred.defer((value) => stages.observe({ stage: name }, value));
  const [queuing, persisting] = [stage("queued"), stage("persisted")];
  const [committing, applying] = [stage("committed"), stage("applied")];
  return {
    onPersisted: ({ entryCount, bytes, ms }) => {
      disk(ms / 1000);
      batch(entryCount);
      written(bytes);
    },
    onApplied: ({ entryCount, ms }) => {
      apply(ms / 1000);
      applied(entryCount);
    },
    onCommitted: ({ ms }) => commit(ms / 1000),
    onProposal: ({ queuedMs, persistedMs, committedMs, appliedMs }) => {
      queuing(queuedMs / 1000);
      persisting(persistedMs / 1000);
      committing(committedMs / 1000);
      applying(appliedMs / 1000);
    },
  };
}
