// `@quorate/wal` within this repository: what users get, and what only our own packages may use.
export * from "./index.ts";

export { type FileLinks, isPlainName, type SavedFile } from "./files/disk.ts";
export { divergenceMarkName, markDiverged } from "./files/divergence-mark.ts";
export {
  FatalDiskError,
  ignorePassingDiskError,
  isPassingDiskError,
  NoRoomToSyncError,
  syncNames,
} from "./files/failure.ts";
export { guardedDisk } from "./files/guarded-disk.ts";
export { fileName, hasSnapshotEnding, parseFileName, snapshotEnding } from "./files/name.ts";
export { SerialQueue } from "./files/serial-queue.ts";
export { MissingFileFinder, type MissingFiles } from "./log/missing.ts";
export { isRemnant } from "./log/remnants.ts";
export { decodeBatch, decodeBatchHeader } from "./segments/batch.ts";
export { contentShare } from "./segments/sectors.ts";
export { decodeSegmentHeader, encodeSegmentHeader, newSegmentHeader } from "./segments/segment.ts";
export { DiskSnapshotStore, type StoreOwner } from "./snapshots/disk-store.ts";
export { newestSnapshotName, openSnapshotIn } from "./snapshots/open.ts";
export type { Damage, MissingEntries } from "./repair/damage-kinds.ts";
export { findDamage, type DamagedLog } from "./repair/damage-finder.ts";
export { openSnapshot, type OpenedSnapshot } from "./snapshots/open.ts";
