export type { Batch } from "./segments/batch.ts";
export type { Disk, DiskFile, ReadableDisk } from "./files/disk.ts";
export {
  inspectLog,
  type InspectedLog,
  type InspectOptions,
  type SegmentFound,
  type SnapshotFound,
} from "./log/inspect.ts";
export type { FoundBatch, LogWatcher, TornPlace } from "./log/recovery.ts";
export type { SegmentHeader } from "./segments/segment.ts";
export { openWal, type OpenedWal, type WalOptions, type WalStart } from "./log/open.ts";
export type { Append, AppendOptions } from "./log/append.ts";
export type { Wal } from "./log/wal.ts";
export type { Reserve } from "./files/reserve.ts";
export type { WalIdentity } from "./files/header.ts";
export type {
  SnapshotMetadata,
  SnapshotReader,
  SnapshotStore,
  SnapshotWriter,
  StoredSnapshot,
} from "./snapshots/store.ts";
