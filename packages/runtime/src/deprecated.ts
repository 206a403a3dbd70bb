// Released names that `quorate/runtime` keeps for the programs that use them. Nothing new joins them.

/** @deprecated Use `openSession`, which numbers its commands. */
export { SequenceWindow } from "./sessions/sequence-window.ts";
/** @deprecated `openReplica` checks its options itself. */
export { validateReplicaOptions, type CompleteReplicaOptions } from "./options/replica.ts";
/** @deprecated `openReplica` checks its options itself. */
export type { CompleteMemoryOptions } from "./options/memory.ts";
/** @deprecated `openReplica` checks its options itself. */
export type { CompleteSnapshotOptions } from "./options/snapshots.ts";
/** @deprecated Use `FlightReplay`. */
export { RecordedNode } from "./flight/recorded-node.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { checkCallOptions } from "./options/call.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { checkWanted } from "./options/abort-signal.ts";
/** @deprecated Internal to Quorate: do not use it. */
export {
  confirmMs,
  LinkProbe as Passage,
  type LinkHealth as Fare,
  pieceBytesMax,
  probeBytesMin,
} from "./network/link-probe.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { foldMembership, restoredMembership, type Membership } from "./members/table.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { guestCountDefault, PeerBook, type Admission } from "./network/peer-book.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { newIncarnation } from "./network/incarnation.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { readableOrigin, tellApart } from "./network/origin.ts";
