/** Disks for tests: a simulated one, and the suite that every implementation of `Disk` must pass. */
export { diskConformance, type ConformanceTools } from "./testing/disk-conformance.ts";
export {
  MemoryDisk,
  type DiskFault,
  type DiskOperation,
  type MemoryDiskOptions,
  type UnsyncedPart,
} from "./testing/memory-disk.ts";

// Released names, for the programs that use them. Nothing new joins them.
/** @deprecated Use `inspectLog` of `quorate/wal`. */
export { decodeBatch, decodeBatchHeader } from "./segments/batch.ts";
/** @deprecated Use `inspectLog` of `quorate/wal`. */
export { parseFileName } from "./files/name.ts";
/** @deprecated Use `inspectLog` of `quorate/wal`. */
export { decodeSegmentHeader } from "./segments/segment.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { encodeSegmentHeader, newSegmentHeader } from "./segments/segment.ts";
