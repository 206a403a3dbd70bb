// `quorate/connect`: the client of typed state. It needs only `fetch`, so it also runs in a browser.
export { RaftError } from "@quorate/core";
export {
  connect,
  type Connected,
  type ConnectOptions,
  type LiveQueries,
  liveQuery,
  type LiveQuery,
  type LiveSnapshot,
  liveStatus,
  type RemoteCallOptions,
} from "./typed/connect.ts";
export type { LiveStatus, Subscribable } from "./typed/snapshots.ts";
