// Released names that `quorate` keeps for the programs that use them. Nothing new joins them.

/** @deprecated Import it from `quorate/core`. */
export { describeEntry, membersOf } from "@quorate/core";
/** @deprecated Import it from `quorate/runtime`. */
export {
  FlightReplay,
  type FlightGlance,
  type FlightStep,
  type FlightVerdict,
  onceKeyBytesMax,
} from "@quorate/runtime";
/** @deprecated Use `openSession`, which numbers its commands. */
export { SequenceWindow } from "@quorate/runtime";
/** @deprecated Use `openStore` or `connectStore`. */
export { storeOver } from "@quorate/node";
/** @deprecated `inspectDataDir` says who holds a directory. */
export { findHolder } from "@quorate/node";
/** @deprecated Use the option `tls` of `startReplica`, and `reloadFiles`. */
export {
  TlsCredentials,
  type TlsCredentialsOptions,
  WatchedFiles,
  type WatchedFilesOptions,
} from "@quorate/node";
/** @deprecated Write the bytes of `replica.flightRecord()` to a file. */
export { writeFlightRecord } from "@quorate/node";
/** @deprecated Internal to Quorate: do not use it. */
export {
  type Address,
  formatAddress,
  isPeerAddress,
  parseAddress,
  peerName,
  awaitInvitation,
  type Invitation,
  type InvitationOptions,
  heapBytesMax,
  Logins,
} from "@quorate/node";
