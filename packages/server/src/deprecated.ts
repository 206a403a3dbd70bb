// Released names that `quorate/server` keeps for the programs that use them. Nothing new joins them.

/** @deprecated Import it from `quorate/client`. */
export {
  Client,
  type ClientCallOptions,
  type ClientOptions,
  type ClientWriteOptions,
  type Found,
  type Written,
  type ClientCredentials,
  ApiError,
  type ApiErrorCode,
  type ApiErrorOptions,
  type NodeStatus,
  connectStore,
  type ConnectStoreOptions,
  type ClientUser,
} from "@quorate/client";
