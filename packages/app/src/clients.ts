/** What programs need that talk to a group without being part of it. They start faster without the rest. */
export {
  certificatesOf,
  type Pem,
  privateKeyOf,
  commonNameOf,
  formatAddress,
  isPeerAddress,
  parseAddress,
  type Address,
  connectionFailure,
  isAtLoopback,
  siteNameIn,
  newLookup,
  storeOver,
  jobPlatform,
} from "@quorate/node";
export {
  isErrorCode,
  RaftError,
  type ErrorCode,
  type LogIndex,
  type NodeId,
  type Outcome,
} from "@quorate/core";
export {
  checkCallOptions,
  encodeSessionCommand,
  explainGroup,
  isSignal,
  onceKeyBytesMax,
  SequenceWindow,
  whenAborted,
  type Finding,
  type MemberOrNew,
  type Severity,
} from "@quorate/runtime/clients";
export type { Store } from "@quorate/coordinate";
