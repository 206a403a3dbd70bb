/** Functions that parse data from clients, servers and disks, for testing them with hostile bytes. */
export { decodeChange, decodeSnapshotRequest, decodeTransfer } from "./http/admin-request.ts";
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
  resourceOf,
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
export { clientAddressOf } from "./http/admission/client-address.ts";
export { conditionsOf } from "./http/conditions.ts";
export { partOf } from "./http/range.ts";
export { SnapshotDecoder } from "./store/snapshot.ts";
export { parseLogin } from "./http/admission/login.ts";
export { parseTokens } from "./http/admission/tokens.ts";
export { askedWatchOf } from "./http/watches.ts";
export {
  decodeReport,
  decodeReportQuestion,
  encodeReport,
  encodeReportQuestion,
} from "./overview/report.ts";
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
  parseSeat,
  parseSign,
} from "@quorate/etcd/internal";
