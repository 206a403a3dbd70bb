// What other packages of this repository need besides index.ts. It is no part of `quorate/server`.
export { errorAnswer, type HttpAnswer, sendAnswer } from "./http/answer.ts";
export { checkHost } from "./http/admission/host.ts";
export { parseTokens, strongestOf } from "./http/admission/tokens.ts";
export { loadPageFiles } from "./page/files.ts";
export { HttpPage } from "./http/page.ts";
export { methodNotAllowed } from "./http/refusal.ts";
export { createInstanceHttpServer, type InstanceHttpServer } from "./http/server.ts";
export { measure, type Subject } from "./metrics/measure.ts";
export type { MetricsOptions } from "./metrics/options.ts";
export { relayTo, relayToOperate } from "./mount/relay.ts";
export type { HostChange, HostsAnswer } from "./operation/host-requests.ts";
export { createHostServer, createOperationServer } from "./operation/server.ts";
export type { UntypedCall } from "./typed/calls.ts";
export { TypedHandler } from "./typed/handler.ts";
export {
  checkHandler,
  type Handler,
  type HandlerCall,
  type HandlerOptions,
  type HandlerSource,
} from "./typed/options.ts";
export { GroupOverview } from "./overview/overview.ts";

// For fuzz/.
export { decodeChange, decodeSnapshotRequest, decodeTransfer } from "./http/admin-request.ts";
export { clientAddressOf } from "./http/admission/client-address.ts";
export { decodeHostReport } from "./hosts/report.ts";
export { decodeHostChange, decodeRestoreHead } from "./operation/host-requests.ts";
export { decodeArguments } from "./typed/values.ts";
export { conditionsOf } from "./http/conditions.ts";
export { partOf } from "./http/range.ts";
export { parseLogin } from "./http/admission/login.ts";
export { askedWatchOf } from "./http/watches.ts";
export {
  decodeReport,
  decodeReportQuestion,
  encodeReport,
  encodeReportQuestion,
} from "./overview/report.ts";
export type { GroupView } from "./overview/group-view.ts";
export { type SentView, ViewReceiver, ViewSender } from "./overview/sent-views.ts";
