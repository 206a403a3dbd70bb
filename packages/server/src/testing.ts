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
} from "./client/decode.ts";
export { clientAddressOf } from "./http/door/client-address.ts";
export { parseEndpoint } from "./client/endpoint-choice.ts";
export { conditionsOf } from "./http/conditions.ts";
export { partOf } from "./http/range.ts";
export {
  readOptionsOf,
  refuseQuery,
  resourceOf,
  splitTarget,
  statusIndexOf,
} from "./api/request.ts";
export { idempotencyOf } from "./api/idempotency.ts";
export { decodeKey, encodeKey } from "./api/key-path.ts";
export { SnapshotDecoder } from "./store/snapshot.ts";
export { decodeText } from "./api/text.ts";
export { parseLogin } from "./http/door/login.ts";
export { parseTokens } from "./http/door/tokens.ts";
export { pageTarget, rangeRequestIn } from "./api/store/key-range.ts";
export { decodeOperation, operationJson } from "./api/store/operation-json.ts";
export { QueryFields } from "./api/store/query-fields.ts";
export { parseEventId } from "./api/store/watch-events.ts";
export {
  decodeLease,
  decodeLeases,
  decodePage,
  decodeStoreWritten,
  decodeTransacted,
} from "./client/store/decode.ts";
export { EventReader } from "./client/store/event-reader.ts";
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
