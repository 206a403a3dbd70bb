import type { ReplicaObserver } from "@quorate/runtime";
import { Counter, type Distribution, Histogram, secondsBuckets } from "./instruments.ts";

const countBuckets = [1, 4, 16, 64, 256, 1024, 4096, 16_384];

/** Returns an observer, and the instruments in which it counts what passes through a replica. */
export function measuringObserver(): {
  readonly observer: ReplicaObserver;
  readonly instruments: readonly (Counter | Histogram)[];
} {
  const instruments: (Counter | Histogram)[] = [];
  const histogram = (name: string, help: string, buckets = secondsBuckets): Distribution => {
    const metric = new Histogram(name, help, buckets);
    instruments.push(metric);
    return metric.of();
  };
  const counter = (name: string, help: string): { count: number } => {
    const metric = new Counter(name, help);
    instruments.push(metric);
    return metric.of();
  };
  const disk = histogram(
    "quorate_disk_sync_seconds",
    "Duration of a write to the log and its data sync.",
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
  );
  const applied = counter("quorate_applied_commands_total", "Commands applied.");
  const commit = histogram(
    "quorate_commit_seconds",
    "Time from the write of a batch until it was committed and handed to the state machine. " +
      "Only on the leader is this the round trip to a majority, since followers learn of a commit later.",
  );
  const stages = new Histogram(
    "quorate_proposal_stage_seconds",
    "Latency of commands proposed on this leader, by stage; one command is followed at a time.",
    secondsBuckets,
    ["stage"],
  );
  const [queuing, persisting] = [stages.of("queued"), stages.of("persisted")];
  const [committing, applying] = [stages.of("committed"), stages.of("applied")];
  const observer: ReplicaObserver = {
    onPersisted: ({ entryCount, bytes, ms }) => {
      disk.observe(ms / 1000);
      batch.observe(entryCount);
      written.count += bytes;
    },
    onApplied: ({ entryCount, ms }) => {
      apply.observe(ms / 1000);
      applied.count += entryCount;
    },
    onCommitted: ({ ms }) => commit.observe(ms / 1000),
    onProposal: ({ queuedMs, persistedMs, committedMs, appliedMs }) => {
      queuing.observe(queuedMs / 1000);
      persisting.observe(persistedMs / 1000);
      committing.observe(committedMs / 1000);
      applying.observe(appliedMs / 1000);
    },
  };
  return { observer, instruments: [...instruments, stages] };
}
