import { type FaultName, faultNames, type OperationName, operationNames } from "./plan.ts";

const eventKinds = [
  "rot",
  "rot-of-several",
  "rot-of-majority",
  "wipe",
  "stray",
  "diverged",
  "diverged-stopped",
  "diverged-refused",
  "frame-lost",
  "frame-late",
  "frame-duplicated",
  "frame-reordered",
  "frame-cut-off",
  "frame-clogged",
  "frame-stuck",
  "lookup-given-up",
  "connected",
  "disconnected",
  "peer-gone",
  "connection-refused",
  "groups-kept-apart",
  "start-on-empty-disk",
  "start-on-log",
  "start-failed",
  "crash-with-disk-call-under-way",
  "crash-while-starting",
  "torn-tail-cut",
  "unsynced-entries-lost",
  "unacknowledged-entries-kept",
  "disk-error-stopped-replica",
  "disk-call-failed",
  "no-descriptor",
  "disk-full-refused",
  "disk-full-recovered",
  "full-disk-of-all",
  "start-on-full-disk",
  "reserve-made",
  "reserve-given-up",
  "room-made",
  "healed-on-small-disks",
  "rot-refused",
  "rot-mended-alone",
  "rot-mended-by-others",
  "rot-mended-later",
  "rot-harmless",
  "leader-elected",
  "leader-changed",
  "message-refused",
  "write-applied",
  "write-at-follower",
  "write-forwarded",
  "write-failed",
  "write-unknown",
  "write-retried",
  "write-repeated",
  "session-open-done",
  "session-command-applied",
  "session-command-replayed",
  "session-command-expired",
  "session-once-applied",
  "session-once-replayed",
  "read-answered",
  "read-at-follower",
  "read-failed",
  "read-local",
  "call-to-dead-node",
  "outcome-superseded",
  "outcome-busy",
  "outcome-unavailable",
  "outcome-disk_full",
  "outcome-aborted",
  "outcome-deadline_exceeded",
  "outcome-leadership_lost",
  "outcome-storage_failed",
  "outcome-stopped",
  "outcome-closed",
  "outcome-connection-lost",
  "log-replayed",
  "log-read-at-leader",
  "log-read-at-follower",
  "log-read-across-terms",
  "log-read-across-compaction",
  "log-read-across-truncation",
  "log-read-failed",
  "log-read-damaged",
  "durable-machine",
  "snapshot-taken",
  "snapshot-sent",
  "snapshot-given-up",
  "snapshot-received",
  "snapshot-restored",
  "members-changed",
  "removed",
  "removed-and-stopped",
  "change-done",
  "change-failed",
  "change-unknown",
  "change-invalid_change",
  "change-configuration_changed",
  "change-catch_up_failed",
  "change-change_pending",
  "change-leadership_lost",
  "transfer-done",
  "transfer-failed",
  "transfer-transfer_failed",
  "snapshot-done",
  "snapshot-failed",
  "read-at-least",
  "read-bounded",
  "read-lease-at-leader",
  "healed-without-majority",
  "ended-removed",
  "ended-transferred",
  "ended-disk-stuck",
  "ended-shutting-down",
  "ended-newer-term",
  "ended-no-quorum",
  "ended-disk-full",
  "ended-event-loop-lag",
  "slow-machine",
  "check-point",
  "healed-majority",
  "healed-beside-full",
  "healed-all",
] as const;

const storeEventKinds = [
  "store-put",
  "store-delete",
  "store-write",
  "store-write-replayed",
  "store-series",
  "store-increment",
  "store-increment-in-vain",
  "store-clock",
  "store-clock-in-vain",
  "store-date",
  "store-expire-keys",
  "store-drop-windows",
  "store-promote",
  "store-rate-limited",
  "store-limit-exceeded",
  "store-entry-shared",
  "store-read",
  "store-read-old",
  "store-scan-in-pages",
  "store-compact",
  "store-limit-history",
  "store-grant",
  "store-revoke",
  "store-expire",
  "store-expire-in-vain",
  "store-upgrade",
  "store-upgrade-with-keys",
  "store-upgrade-with-leases",
  "store-compacted",
  "store-future_revision",
  "store-key_not_found",
  "store-lease_not_found",
  "store-lease_exists",
  "store-invalid_argument",
  "store-unsupported_version",
  "lease-renewed",
  "lease-renewed-too-late",
  "lease-on-time-after-election",
  "lease-of-key-on-time-after-election",
  "lock-held",
  "lock-led",
  "lock-lost",
  "job-started",
  "job-retried",
  "watch-current",
  "watch-behind",
  "watch-resumed",
  "watch-from-future",
  "watch-compacted",
  "watch-over-snapshot",
  "mirror-changed",
  "mirror-loaded-again",
  "mirror-out-of-touch",
  "access-enabled",
  "access-disabled",
  "access-read",
  "access-anonymous",
  "access-stale-login",
  "access-denied",
  "access-root-needed",
  "access-watch-ended",
  "access-over-snapshot",
] as const;

/** The ways in which a state machine is made slow, or made to hang or to fail. */
export const machineFaultNames = [
  "apply-awaits-per-command",
  "apply-awaits-per-call",
  "apply-blocks-per-command",
  "apply-blocks-per-call",
  "apply-hangs",
  "apply-throws",
  "query-hangs",
  "digest-hangs",
  "pin-hangs",
  "save-throws",
  "restore-awaits",
  "restore-hangs",
  "restore-throws",
] as const;

/** Something that must have occurred in a range of whole-level runs. */
export type WholeCoverageKind =
  | FaultName
  | OperationName
  | (typeof machineFaultNames)[number]
  | (typeof eventKinds)[number]
  | (typeof storeEventKinds)[number];

/** Everything that must have occurred in a range of whole-level runs, or the range proves little. */
export const wholeCoverageKinds: readonly WholeCoverageKind[] = [
  ...faultNames,
  ...operationNames,
  ...eventKinds,
];

/** What only the clients and the state of the registers bring about. */
const ofRegisters = /^(session-|stray|diverged|write-repeated|read-at-least|read-bounded)/;

/**
 * Everything that must have occurred in a range of whole-level runs of the store, or the range
 * proves little.
 */
export const storeCoverageKinds: readonly WholeCoverageKind[] = [
  ...wholeCoverageKinds.filter((kind) => !ofRegisters.test(kind)),
  ...storeEventKinds,
];

const known: ReadonlySet<string> = new Set([...wholeCoverageKinds, ...storeEventKinds]);

/** Counts what occurs in a run. */
export class WholeCoverage {
  readonly #counts = new Map<WholeCoverageKind, number>();

  get counts(): ReadonlyMap<WholeCoverageKind, number> {
    return this.#counts;
  }

  count(kind: WholeCoverageKind): void {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
  }

  /** Counts `kind`, if it is one that must occur. */
  countKnown(kind: string): void {
    if (isKnown(kind)) this.count(kind);
  }
}

function isKnown(kind: string): kind is WholeCoverageKind {
  return known.has(kind);
}
