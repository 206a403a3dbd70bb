/** For programs that talk to a group without being part of it. They start faster without the server. */
export {
  Client,
  type ClientCallOptions,
  type ClientOptions,
  type ClientWriteOptions,
  type Found,
  type Written,
} from "./calls/client.ts";
export type { ClientCredentials } from "./calls/credentials.ts";
export { ApiError, type ApiErrorCode, type ApiErrorOptions } from "./api/error.ts";
export type { NodeStatus } from "./api/node-status.ts";
export { connectStore } from "./store/connect.ts";
export type { ConnectStoreOptions } from "./store/options.ts";
export type { ClientUser } from "./api/user.ts";
