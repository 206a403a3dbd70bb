/** What programs need that talk to a group without being part of it. They start faster without the rest. */
export { certificatesOf, type Pem, privateKeyOf } from "./tls/pem.ts";
export { commonNameOf } from "./tls/common-name.ts";
export { formatAddress, isPeerAddress, parseAddress, type Address } from "./addresses/address.ts";
export { connectionFailure } from "./addresses/connection-failure.ts";
export { isAtLoopback, siteNameIn } from "./addresses/rebinding.ts";
export { newLookup } from "./addresses/name-lookup.ts";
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
export { storeOver } from "./store/over.ts";
export type { Store } from "@quorate/store";
export { jobPlatform } from "./store/jobs.ts";
