// `@quorate/core` within this repository: what users get, and what only our own packages may use.
export * from "./index.ts";

export { assert, at, dropFirst, lastOf, sliceOf, unreachable } from "./assert.ts";
export { joinChunks, partOf, sameBytes, viewOf } from "./bytes.ts";
export { completeOptions } from "./complete-options.ts";
export { ascending } from "./conf-state.ts";
export { entryMemoryBytes, idOf, isUpToDate, totalEntryBytes } from "./entry.ts";
export { processWide, recognizeCopies } from "./copies.ts";
export {
  asError,
  expected,
  hasCode,
  isDiskFull,
  isError,
  isTransient,
  messageOf,
  transienceOf,
  withUnknownOutcome,
} from "./errors.ts";
export {
  inSection,
  pointerTo,
  type Presentation,
  presentationOf,
  presented,
  type Section,
} from "./presentation.ts";
export { checkFlag, isOn, shownForNumber, withNumbers } from "./given.ts";
export { isSafe } from "./ids.ts";
export { ignoreError, orElse } from "./ignore-error.ts";
export { isHollow, Outline } from "./outline.ts";
export { committedIndex, voteResult, quorum } from "./quorum.ts";
export { escaped, limitedMessage, punctuated, shortened, shown } from "./shown.ts";
export { Continuation } from "./continuation.ts";
export { decodeText } from "./text.ts";
export { strictOptions } from "./strict-options.ts";
export { termMax } from "./ids.ts";
export { entryBytes, entryOverheadBytes } from "./entry.ts";
export { sameConfState } from "./conf-state.ts";
export { confStateAfter } from "./conf-codec.ts";
export { snapshotFlaw } from "./snapshot.ts";
export { sameHardState } from "./hard-state.ts";
export { describeEntries, describeHardState, describeSnapshot } from "./describe.ts";
export { fingerprintMessage } from "./fingerprint.ts";
export { checkStep } from "./invariants.ts";
export { Inflights } from "./inflights.ts";
