// Released names that `quorate/wal` keeps for the programs that use them. Nothing new joins them.

/** @deprecated Internal to Quorate: do not use it. */
export { divergenceMarkName, markDiverged } from "./files/divergence-mark.ts";
/** @deprecated Use `openSnapshot`. */
export { newestSnapshotName } from "./snapshots/open.ts";
