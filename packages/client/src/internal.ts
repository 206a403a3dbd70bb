// What other packages of this repository need besides index.ts. It is no part of `quorate/client`.
export {
  membersAnswer,
  type MembersAnswer,
  planAnswer,
  type PlanAnswer,
  type StepAnswer,
} from "./api/admin-answer.ts";
export {
  answerEvent,
  type BatchedRequest,
  batchPath,
  decodeBatch,
  decodeBatchedAnswer,
  encodeBatch,
} from "./api/batch.ts";
export {
  type JobAction,
  jobActionPath,
  jobActions,
  type JobAnswer,
  type ListAnswer,
  type ListItems,
  listPaths,
} from "./api/coordination.ts";
export { apiErrorOf, errorJson } from "./api/error.ts";
export { checkKey, idempotencyOf, sealHeader } from "./api/idempotency.ts";
export { eventStreamType } from "./api/event-parser.ts";
export { JsonFields } from "./api/json-fields.ts";
export { decodeKey, encodeKey } from "./api/key-path.ts";
export { jsonBytesMax, keyBytesMax, valueBytesMax } from "./api/limits.ts";
export {
  adminTimeoutMsMax,
  interimHeader,
  consistencies,
  type Consistency,
  consistencyOf,
  methodOf,
  methods,
  onlyReads,
  readOptionsOf,
  refuseQuery,
  type Resource,
  resourceOf,
  splitTarget,
  statusIndexOf,
  type StoreResource,
  timeoutMsMax,
  timeoutMsOf,
} from "./api/request.ts";
export {
  type Relay,
  type RelayedAnswer,
  type RelayedRequest,
  relayOf,
  setRelay,
} from "./api/relay.ts";
export { RequestSignal } from "./api/request-signal.ts";
export {
  allKeys,
  freshnessIn,
  keyRangeIn,
  listIdleMsMax,
  pageMax,
  pageTarget,
  rangeRequestIn,
  restOf,
} from "./api/store/key-range.ts";
export { decodeIncrement, incrementedJson, incrementJson } from "./api/store/increment-json.ts";
export { decodeOperation, operationJson } from "./api/store/operation-json.ts";
export { QueryFields, targetOf } from "./api/store/query-fields.ts";
export {
  bufferOf,
  bytesJson,
  entryJson,
  rangeResultJson,
  resultJson,
} from "./api/store/result-json.ts";
export {
  batchEvents,
  endEvent,
  parseEventId,
  progressEvent,
  watchEndEvent,
  type WatchPosition,
} from "./api/store/watch-events.ts";
export { decodeWatchList, encodeWatchList, watchIn } from "./api/store/watch-list.ts";
export {
  decodeCall,
  decodeWatchedCalls,
  type SentCall,
  progressEvents,
  progressHeader,
  typedPaths,
  watchCountMax,
} from "./api/typed.ts";
export { userIn } from "./api/user.ts";
export type { ClientReadOptions } from "./calls/client.ts";
export { checkToken, loginHeader } from "./calls/credentials.ts";
export { sessionTtlMs } from "./calls/session.ts";
export { networkScope } from "./calls/scope.ts";
export { followingFiles } from "./calls/renewal.ts";
export { UsableTls } from "./calls/tls.ts";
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
} from "./calls/decode.ts";
export { directoryOf, endpointIn } from "./calls/dir.ts";
export { memberSocketIn } from "./calls/directory-socket.ts";
export { SilenceError } from "./calls/exchange.ts";
export { parseEndpoint } from "./calls/endpoint.ts";
export {
  decodeLease,
  decodeLeases,
  decodePage,
  decodeStoreWritten,
  decodeIncremented,
  decodeTransacted,
} from "./store/decode.ts";
export { EventReader } from "./store/event-reader.ts";
export { resultBytesMax } from "./calls/request.ts";
