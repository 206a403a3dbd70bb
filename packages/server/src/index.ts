export { keyBytesMax, valueBytesMax } from "@quorate/client/internal";
export type { KvAnswer, KvQuery, KvValue } from "@quorate/store";
export { KvStore } from "./store/kv-store.ts";
export {
  decodeCommand,
  encodeCommand,
  type Command,
  type DecodedCommand,
} from "./store/command.ts";
export { decodeResult, encodeResult, type CommandResult } from "./store/command-result.ts";
export type { HttpServerOptions } from "./http/options.ts";
export { createHttpServer, type HttpServer } from "./http/server.ts";
export type { DoorLimits } from "./http/admission/control.ts";
export type { ConnectionLimits, RefusedClient } from "./http/admission/connections.ts";
export type { HttpTlsOptions } from "./http/admission/listener.ts";
export type { ServedStore } from "./http/served-store.ts";
export type { KvReplica } from "./http/kv-calls.ts";
export { NodeMetrics } from "./metrics/node.ts";
export type { MeasuredReplica } from "./metrics/replica.ts";
export { createDashboard, type Dashboard, type DashboardOptions } from "./mount/dashboard.ts";
export { GroupOverview } from "./overview/overview.ts";

export * from "./deprecated.ts";
