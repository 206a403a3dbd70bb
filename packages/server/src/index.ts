export { keyBytesMax, valueBytesMax } from "./api/limits.ts";
export type { KvAnswer, KvQuery, KvValue } from "@quorate/store";
export { KvStore } from "./store/kv-store.ts";
export {
  decodeCommand,
  encodeCommand,
  type Command,
  type DecodedCommand,
} from "./store/command.ts";
export { decodeResult, encodeResult, type CommandResult } from "./store/command-result.ts";
export { createHttpServer, type HttpServer, type HttpServerOptions } from "./http/server.ts";
export type { DoorLimits } from "./http/door/door.ts";
export type { ConnectionLimits, RefusedClient } from "./http/door/connections.ts";
export type { HttpTlsOptions } from "./http/door/listener.ts";
export type { ServedStore } from "./http/served-store.ts";
export type { KvReplica } from "./http/kv-calls.ts";
export {
  Client,
  type ClientCallOptions,
  type ClientOptions,
  type ClientWriteOptions,
  type Found,
  type Written,
} from "./client/client.ts";
export type { ClientCredentials } from "./client/credentials.ts";
export { ApiError, type ApiErrorCode, type ApiErrorOptions } from "./api/error.ts";
export type { NodeStatus } from "./api/node-status.ts";
export { NodeMetrics, type MeasuredReplica } from "./metrics/node.ts";
export { GroupOverview } from "./overview/overview.ts";
export { connectStore } from "./client/store/connect.ts";
export type { ConnectStoreOptions } from "./client/store/options.ts";
export type { ClientUser } from "./api/user.ts";
