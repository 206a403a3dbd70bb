// Many groups in one process. Nothing here needs Node.js: `startHost` gives a host its ports there.

export type {
  GroupLimits,
  GroupOptions,
  Host,
  Shards,
  ShardsOptions,
  StartedCopy,
} from "./api/host.ts";
export type { GroupBackup, HostBackups, RestoredName, SavedState } from "./api/backups.ts";
export {
  decodeBackupRequest,
  decodeNumber,
  encodeBackupRequest,
  encodeNumber,
} from "./backups/messages.ts";
export { type GroupId, hostOf, nodeIdOf } from "./api/ids.ts";
export { catalogName, copyInDirectory, directoryOf } from "./copies/directories.ts";
export type { HostSettings, OpenHostOptions } from "./api/options.ts";
export type {
  CopyReport,
  GroupSummary,
  GroupTrouble,
  HostReport,
  HostsUpdate,
  HostUpdate,
  InspectedCopy,
} from "./api/overview.ts";
export type { Disks, ValueBytes } from "./api/ports.ts";
export type { HostStatus } from "./api/status.ts";
export { CatalogMachine } from "./catalog/machine.ts";
export { applyChange, type Change } from "./catalog/changes.ts";
export { decodeCatalog, decodeChanges, encodeCatalog, encodeChanges } from "./catalog/format.ts";
export { isRetired } from "./catalog/retirement.ts";
export {
  type CatalogState,
  groupIdsOf,
  type GroupRecord,
  isGone,
  type NameRecord,
  newCatalogState,
} from "./catalog/state.ts";
export { decodeBundle, frameBundle } from "./links/bundle.ts";
export { Reassembly } from "./links/fragments.ts";
export { decodeCards, encodeCard } from "./links/card.ts";
export { isDamage } from "./observe/damage.ts";
export { decodeCopyQuestion } from "./observe/question.ts";
export { partsOf } from "./open/host.ts";
export { openHost } from "./open/open-host.ts";
export { decodeReply, decodeRouted, encodeReply, encodeRouted } from "./routing/codec.ts";
export { decodeThrown, encodeThrown } from "./routing/values.ts";
export { errorForHosts } from "./observe/advice.ts";
export { findingForHosts } from "./observe/advice.ts";
