// `quorate/clients` is only there for the programs that use it. Nothing new joins it.

/** @deprecated Import it from `quorate`. */
export { RaftError, type ErrorCode, type LogIndex, type NodeId, type Outcome } from "@quorate/core";
/** @deprecated Import it from `quorate`. */
export {
  encodeSessionCommand,
  explainGroup,
  type Finding,
  type MemberOrNew,
  type Severity,
} from "@quorate/runtime";
/** @deprecated Import it from `quorate`. */
export type { Store } from "@quorate/coordinate";
/** @deprecated Import it from `quorate/core`. */
export { isErrorCode } from "@quorate/core";
/** @deprecated Import it from `quorate/runtime`. */
export { onceKeyBytesMax } from "@quorate/runtime";
/** @deprecated Use `openStore` or `connectStore` of `quorate`. */
export { storeOver, jobPlatform } from "@quorate/node";
/** @deprecated Internal to Quorate: do not use it. */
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
} from "@quorate/node";
/** @deprecated Internal to Quorate: do not use it. */
export { checkCallOptions, isSignal, SequenceWindow, whenAborted } from "@quorate/runtime";
