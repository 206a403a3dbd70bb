// `quorate/server/testing` is only there for the programs that use it. Nothing new joins it.

/** @deprecated Internal to Quorate, which tests it itself. */
export { decodeChange, decodeSnapshotRequest, decodeTransfer } from "./http/admin-request.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  decodeForgotten,
  decodeIndex,
  decodeLeader,
  decodeMembers,
  decodePlan,
  decodeRefusal,
  decodeSession,
  decodeSnapshotTaken,
  decodeStatus,
  decodeWritten,
  parseEndpoint,
  readOptionsOf,
  refuseQuery,
  releasedResourceOf as resourceOf,
  splitTarget,
  statusIndexOf,
  idempotencyOf,
  decodeKey,
  encodeKey,
  decodeText,
  pageTarget,
  rangeRequestIn,
  decodeOperation,
  operationJson,
  QueryFields,
  parseEventId,
  decodeLease,
  decodeLeases,
  decodePage,
  decodeStoreWritten,
  decodeTransacted,
  EventReader,
} from "@quorate/client/internal";
/** @deprecated Internal to Quorate, which tests it itself. */
export { clientAddressOf } from "./http/admission/client-address.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { conditionsOf } from "./http/conditions.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { releasedPartOf as partOf } from "./http/range.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { SnapshotDecoder } from "./store/snapshot.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { parseLogin } from "./http/admission/login.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { parseTokens } from "./http/admission/tokens.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { askedWatchOf } from "./http/watches.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  decodeReport,
  decodeReportQuestion,
  encodeReport,
  encodeReportQuestion,
} from "./overview/report.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  parseTokenKind,
  planBackup,
  readDatabase,
  readMissedIndex,
  snapshotOfDatabase,
  tryGrpcBody,
  tryHttp2,
  tryJsonBody,
  tryListenUrl,
  parseRaftAttributes as parseSeat,
  parseAttributes as parseSign,
} from "@quorate/etcd/internal";
